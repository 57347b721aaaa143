//! Pages, figures, animations, plain lines and settings. `tests/exported_pages_test.py` opens the pages.

use std::fs;

use assert_cmd::Command;
use predicates::str::contains;

use crate::support::processes::program_path;
use crate::wide_area::{assert_labels, run};

#[test]
#[ignore = "long"]
fn long_a_page_of_a_thousand_steps_has_less_than_two_megabytes() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("s"), "burst 120 conflict=50\nsettle").unwrap();
    run(folder.path(), "run s --export html=p.html").success();
    let page = fs::read_to_string(folder.path().join("p.html")).unwrap();
    assert!(page.matches("\"sentence\":").count() >= 1_000);
    assert!(page.len() < 2_000_000, "{}", page.len());
}

#[test]
fn figures_and_animations_are_valid_svg() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("s"), "put x <&>\nsettle\nget x\nsettle").unwrap();
    run(folder.path(), "run s --export space-time=a.svg --export history=b.svg").success();
    assert_labels(&folder.path().join("a.svg"), &["R0", "R4"]);
    run(folder.path(), "film s --output c.svg").success().stdout(contains("4 frames"));
    for file in ["b.svg", "c.svg"] {
        let svg = fs::read_to_string(folder.path().join(file)).unwrap();
        let picture = roxmltree::Document::parse(&svg).unwrap();
        assert!(picture.descendants().filter_map(|it| it.text()).any(|it| it.contains("<&>")));
    }
}

#[test]
fn a_film_refuses_commands_that_it_cannot_execute() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("s"), "put x 1\nexport html").unwrap();
    run(folder.path(), "film s --output c.svg").code(1).stderr(contains("line 2: export html"));
}

#[test]
fn plain_mode_prints_sentences() {
    let folder = tempfile::tempdir().unwrap();
    for (arguments, input, parts) in [
        (
            "--plain --replicas 3",
            "put x 1\nsettle\nnonsense\n",
            ["Step 0: ", "fast path", "Error: "],
        ),
        ("learn 1 --plain", "b\n", ["Type the letter", "Right.", "Score: 1 of 4."]),
    ] {
        let mut program = Command::new(program_path());
        program.env("XDG_STATE_HOME", folder.path());
        program.env("XDG_CONFIG_HOME", folder.path()).args(arguments.split(' ')).write_stdin(input);
        let text = String::from_utf8(program.unwrap().stdout).unwrap();
        assert!(parts.iter().all(|part| text.contains(part)) && !text.contains('\x1b'), "{text}");
    }
}

#[test]
fn printed_settings_read_back_and_options_take_precedence() {
    let folder = tempfile::tempdir().unwrap();
    let print = |settings: &[u8], options: &str| {
        fs::write(folder.path().join("c"), settings).unwrap();
        run(folder.path(), &format!("--config-file c --print-config{options}"))
    };
    let printed = print(b"theme = 'light'\nascii = true", " --theme mono")
        .stdout(contains("\ntheme = \"mono\""))
        .stdout(contains("\nascii = true"));
    let printed = printed.get_output().stdout.clone();
    print(&printed, "").stdout(printed);
    print(b"\ncolour = 1", "").code(2).stderr(contains("c, line 2: unknown field `colour`"));
}
