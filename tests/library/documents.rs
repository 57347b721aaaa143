//! Compares the documents with the program: examples must be correct, and links must have a target.
//!
//! With `UPDATE_GOLDENFILES=1`, the test replaces the answers in the examples of `docs/reference/script.md`.
//! Read the difference afterwards.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use epaxos_analysis::check::Property;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::file::Script;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_protocol::event::Rule;
use epaxos_protocol::rules::Rules;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_screens::command::ids::Screen;
use epaxos_screens::glossary;
use epaxos_screens::input::{KeyCode, KeyEvent, KeyModifiers};
use epaxos_screens::screens::key_bindings;
use epaxos_screens::{App, MonitorSettings, ScreenEvent, Theme};

use crate::sources::packages;
use crate::support::documents;
use epaxos_testkit::mutations;

/// Runs the commands of an example on a new cluster. Returns the commands with their output.
fn replay(example: &str) -> String {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(5));
    let mut session = Session::default();
    let mut text = Vec::new();
    for line in example.lines().filter_map(|line| line.strip_prefix("> ")) {
        text.push(format!("> {line}"));
        let output = match ScriptCommand::parse(line) {
            Ok(command) => session.perform(&mut cluster, &command.expect("a command")),
            Err(error) => Err(error.to_string()),
        };
        text.extend(output.unwrap_or_else(|error| vec![format!("error: {error}")]));
    }
    text.join("\n")
}

#[test]
fn every_command_has_a_section_with_an_example() {
    let document = documents::read("reference/script.md");
    for (name, _) in ScriptCommand::list() {
        let section = documents::section(&document, &format!("### `{name}`"));
        let examples = documents::blocks(section, "session");
        let mut commands = examples.iter().flat_map(|example| example.lines());
        assert!(
            commands.any(|line| line.split(' ').take(2).eq([">", &name])),
            "no example of {name}"
        );
    }
}

#[test]
fn examples_of_commands_are_correct() {
    let mut document = documents::read("reference/script.md");
    for example in documents::blocks(&document.clone(), "session") {
        if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
            document = document.replace(example, &replay(example));
        } else {
            assert_eq!(replay(example), example);
        }
    }
    documents::write("reference/script.md", &document);
}

#[test]
fn refused_commands_give_a_reason() {
    let session = include_str!("refused_commands.txt").trim_end();
    assert_eq!(replay(session), session);
}

#[test]
fn a_misspelled_line_causes_the_documented_error() {
    let error = Script::parse("put x 1\n# then\nsettel\n").unwrap_err();
    assert_eq!(
        documents::blocks(&documents::read("reference/script.md"), "refused"),
        [error.to_string()]
    );
}

/// Transcripts in the documents must occur in the scenarios, line for line.
#[test]
fn quoted_transcripts_occur_in_the_scenarios() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/scenarios");
    let mut scenarios = String::new();
    for folder in fs::read_dir(root).unwrap() {
        for file in fs::read_dir(folder.unwrap().path()).unwrap() {
            scenarios.push_str(&fs::read_to_string(file.unwrap().path()).unwrap());
        }
    }
    for name in ["internals/protocol.md", "internals/testing.md"] {
        let document = documents::read(name);
        let quoted = documents::blocks(&document, "transcript");
        assert!(!quoted.is_empty());
        for transcript in quoted {
            assert!(scenarios.contains(transcript), "no scenario contains\n{transcript}");
        }
    }
}

/// Returns the commands of a scenario, without their output.
fn commands_of_scenario(text: &str) -> Vec<ScriptCommand> {
    let blocks = text.split("\n\n").map(|block| block.split("---").next().unwrap_or_default());
    let lines = blocks.flat_map(str::lines).map(|line| line.trim_matches(['(', ')']));
    let commands = lines.filter(|line| !line.starts_with("cluster"));
    commands.filter_map(|line| ScriptCommand::parse(line).expect(line)).collect()
}

/// The scenario has the same commands as the script for demonstrations.
#[test]
fn the_demonstration_script_matches_its_scenario() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let read = |path: &str| fs::read_to_string(root.join(path)).unwrap();
    let demonstration = Script::parse(&read("assets/leader_dies.script")).unwrap().commands;
    let scenario =
        commands_of_scenario(&read("tests/scenarios/crashes/leader_crashes_before_commit"));
    assert!(demonstration.iter().map(|(_, command)| command).eq(&scenario));
}

/// Returns the Markdown files in a folder.
fn pages_in(folder: &Path) -> Vec<PathBuf> {
    let files = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    files.filter(|file| file.extension() == Some("md".as_ref())).collect()
}

/// The folders of `docs`.
const FOLDERS: [&str; 5] = ["learn", "teach", "operate", "reference", "internals"];

/// Returns the Markdown files at the top, in `assets/` and in `docs/`.
fn pages() -> impl Iterator<Item = PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let docs = root.join("docs");
    let folders = FOLDERS.map(|folder| docs.join(folder));
    [root.to_owned(), root.join("assets"), docs]
        .into_iter()
        .chain(folders)
        .flat_map(|folder| pages_in(&folder))
}

/// Each link between files must name an existing file and, if it names a heading, an existing
/// heading.
#[test]
fn links_have_targets() {
    for path in pages() {
        let text = fs::read_to_string(&path).unwrap();
        let links = text.split("](").skip(1).filter_map(|rest| rest.split_once(')'));
        for (link, _) in links.filter(|(link, _)| !link.starts_with("http")) {
            let (file, heading) = link.split_once('#').unwrap_or((link, ""));
            let target =
                if file.is_empty() { path.clone() } else { path.with_file_name("").join(file) };
            assert!(target.exists(), "{}: the target of {link} does not exist", path.display());
            assert!(
                heading.is_empty() || anchors(&target).any(|anchor| anchor == heading),
                "{}: the target of {link} has no such heading",
                path.display(),
            );
        }
    }
}

/// Returns the names of a file's headings in links.
fn anchors(path: &Path) -> impl Iterator<Item = String> + use<> {
    let text = fs::read_to_string(path).unwrap();
    let headings: Vec<_> = text.lines().filter(|line| line.starts_with('#')).map(anchor).collect();
    headings.into_iter()
}

fn anchor(heading: &str) -> String {
    let heading = heading.trim_start_matches('#').trim().to_lowercase();
    let kept = heading.chars().filter(|c| c.is_alphanumeric() || " -_".contains(*c));
    kept.map(|c| if c == ' ' { '-' } else { c }).collect()
}

const COLUMNS: usize = 120;

/// Tables, code and lines with a link may be longer.
#[test]
fn prose_is_wrapped() {
    for path in pages() {
        let text = fs::read_to_string(&path).unwrap();
        for line in text.split("\n```").step_by(2).flat_map(str::lines) {
            let may_be_long = line.starts_with('|') || line.contains("](");
            assert!(may_be_long || line.chars().count() <= COLUMNS, "{}: {line}", path.display());
        }
    }
}

#[test]
fn the_index_names_every_page() {
    let index = documents::read("README.md");
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs");
    assert_eq!(fs::read_dir(&docs).unwrap().count(), FOLDERS.len() + 1, "a page has no folder");
    for page in FOLDERS.iter().flat_map(|folder| pages_in(&docs.join(folder))) {
        let name = page.strip_prefix(&docs).unwrap().display();
        assert!(index.contains(&format!("]({name})")), "{name} is missing");
    }
}

#[test]
fn guides_are_short() {
    for guide in documents::guides() {
        let words = documents::read(&guide).split_whitespace().count();
        assert!(words <= 1_500, "{guide} has {words} words");
    }
}

/// A comment that names a page must follow it to its new place.
#[test]
fn comments_name_existing_pages() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let code: String = packages().iter().map(|folder| sources(&root.join(folder))).collect();
    let pages: Vec<_> = code.split('`').filter(|text| text.starts_with("docs/")).collect();
    assert!(pages.len() > 20);
    for page in pages {
        assert!(root.join(page).exists(), "{page} does not exist");
    }
}

/// These pages set a term in italics where they define it.
#[test]
fn the_glossary_finds_each_term_that_the_protocol_defines() {
    let pages = ["protocol", "liveness", "clients", "log-and-snapshots"];
    let rules = pages.map(|page| documents::read(&format!("internals/{page}.md"))).concat();
    let rules = rules.replace("**", "").replace("\\*", "").replace("\n* ", "\n");
    let terms: Vec<_> = rules.split('*').skip(1).step_by(2).collect();
    assert!(terms.contains(&"takeover timeout") && terms.len() > 30, "{terms:?}");
    for term in terms {
        let entries = glossary::find(term).unwrap();
        let singular = term.trim_end_matches('s');
        let names_it = |entry: &String| entry.split(": ").next().unwrap().contains(singular);
        assert!(entries.iter().any(names_it), "{term} is only mentioned in {entries:?}");
    }
}

/// Other pages state the present.
#[test]
fn only_the_pages_on_upgrades_and_formats_name_releases() {
    let upgrade = documents::read("operate/upgrade.md");
    let rows = documents::rows(documents::section(&upgrade, "## Older releases"));
    let releases: Vec<_> = rows.iter().flat_map(|row| row[0].split(", ")).collect();
    assert!(releases.len() >= 8);
    let exempt = ["upgrade.md", "formats.md", "CHANGELOG.md"];
    for path in pages().filter(|path| !exempt.iter().any(|name| path.ends_with(name))) {
        let text = fs::read_to_string(&path).unwrap();
        for release in &releases {
            assert!(!text.contains(release), "{} names {release}", path.display());
        }
    }
}

/// Lists in the documents must have every entry that the code has.
#[test]
fn lists_are_complete() {
    let first_cells = |document: &str| -> Vec<String> {
        documents::rows(document).into_iter().map(|row| row[0].clone()).collect()
    };
    let testing = first_cells(&documents::read("internals/testing.md"));
    for property in Property::ALL {
        assert!(testing.iter().any(|cell| cell == property.name()), "testing.md lacks {property}");
    }
    let script = documents::read("reference/script.md");
    let kinds = script.split("\n\n").find(|it| it.contains("`PreAcceptReply`")).expect("a list");
    let protocol = first_cells(&documents::read("internals/protocol.md"));
    for kind in MessageKind::ALL.map(MessageKind::name) {
        assert!(kinds.contains(&format!("`{kind}`")), "script.md lacks {kind}");
        assert!(protocol.iter().any(|cell| cell == kind), "protocol.md lacks {kind}");
    }
    for rule in Rule::ALL.map(Rule::name) {
        assert!(protocol.iter().any(|cell| cell == rule), "protocol.md lacks rule {rule}");
    }
    let screens = documents::read("learn/screens.md");
    for (screen, number) in Screen::TABS.into_iter().chain([Screen::Lesson]).zip(1..) {
        let heading = format!("\n### {number} {}\n", screen.name());
        assert!(screens.contains(&heading), "screens.md lacks {heading}");
    }
}

/// Returns the text of all Rust files below a folder, with continued string literals joined.
fn sources(folder: &Path) -> String {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let texts = paths.map(|path| match path.extension() {
        _ if path.is_dir() => sources(&path),
        Some(extension) if extension == "rs" => fs::read_to_string(path).unwrap(),
        _ => String::new(),
    });
    texts.collect::<String>().split("\\\n").map(str::trim_start).collect()
}

/// The manual links to these comments instead of listing the mutations.
#[test]
fn each_mutation_describes_its_bug() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("crates/testkit/src/mutations");
    let text = fs::read_to_string(folder.with_extension("rs")).unwrap() + &sources(&folder);
    for Rules { name, .. } in mutations::ALL.iter().chain(mutations::members::OF_CHANGES) {
        let constant = format!("Rules::{},", name.to_uppercase().replace('-', "_"));
        let start = text.find(&format!("\"{name}\"")).or(text.find(&constant)).expect(name);
        let mut above = text[..start].lines().rev().skip(1).map(str::trim);
        let comment = above.find(|line| !line.ends_with(['{', '(', '=']));
        assert!(comment.is_some_and(|line| line.starts_with("//")), "{name} has no comment");
    }
}

/// A reader searches for the words of a message, so they must be those of the program.
#[test]
fn troubleshooting_quotes_real_messages() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let code: String = packages().iter().map(|folder| sources(&root.join(folder))).collect();
    let page =
        ["learn/troubleshooting.md", "operate/troubleshooting.md"].map(documents::read).concat();
    let symptoms = page.lines().filter_map(|row| row.split('|').nth(1));
    let messages: Vec<_> = symptoms.flat_map(|cell| cell.split('`').skip(1).step_by(2)).collect();
    assert!(messages.len() > 30);
    for message in messages {
        let words: Vec<_> = message.split(' ').collect();
        let is_argument = |word: &&str| word.contains(|c: char| c.is_ascii_digit() || c == '…');
        for fixed in words.split(is_argument).map(|words| words.join(" ")) {
            assert!(code.contains(&fixed), "no message contains '{fixed}'");
        }
    }
}

/// Whether a key such as `Ctrl-W` changes the line at the prompt, or moves its cursor.
fn edits_the_line(name: &str) -> bool {
    let event = |name: &str| {
        let (modifier, key) = name.split_once('-')?;
        let modifier = if modifier == "Alt" { KeyModifiers::ALT } else { KeyModifiers::CONTROL };
        let code = match key {
            "←" => KeyCode::Left,
            "→" => KeyCode::Right,
            "Backspace" => KeyCode::Backspace,
            letter => KeyCode::Char(letter.to_lowercase().parse().ok()?),
        };
        Some(ScreenEvent::Key(KeyEvent::new(code, modifier)))
    };
    let mut app =
        App::new(ClusterConfig::new(3), MonitorSettings::new(Theme::Dark, key_bindings()))
            .with_history(&["get x".to_owned(), "put x red".to_owned()]);
    app.update(ScreenEvent::Paste("cut text".to_owned()));
    // With cut text, within the history, and amid a line, each key has something to do.
    for key in ["Ctrl-W", "Ctrl-P", "Alt-B"] {
        app.update(event(key).unwrap());
    }
    let line = |app: &App| (app.prompt().text().to_owned(), app.prompt().cursor_column());
    let before = line(&app);
    event(name).is_some_and(|key| app.update(key).is_empty() && line(&app) != before)
}

/// Tables of keys must name keys that are bound, or that edit the line.
#[test]
fn documented_keys_are_bound() {
    let keys = key_bindings();
    let bound: Vec<String> = keys
        .contexts()
        .into_iter()
        .flat_map(|context| keys.of(context))
        .flat_map(|binding| binding.keys.iter().map(ToString::to_string))
        .collect();
    let guides = ["learn/prompt.md", "learn/step-and-break.md"].map(documents::read).concat();
    let tables = guides.split("\n| Key | Effect |\n").skip(1);
    let rows = tables.flat_map(|table| table.lines().take_while(|line| line.starts_with('|')));
    for cell in rows.skip(1).filter_map(|row| row.split('|').nth(1)) {
        for key in cell.split('`').skip(1).step_by(2) {
            assert!(
                bound.iter().any(|own| own == key) || edits_the_line(key),
                "a guide names the key {key}"
            );
        }
    }
}

/// The animation at the top of the README must match its script and be well-formed XML.
/// `assets/update` creates it.
#[test]
fn the_film_matches_its_script() {
    let assets = Path::new(env!("CARGO_MANIFEST_DIR")).join("assets");
    let script = fs::read_to_string(assets.join("film.txt")).unwrap();
    let film = fs::read_to_string(assets.join("film.svg")).unwrap();
    let picture = roxmltree::Document::parse(&film).expect("well-formed XML");
    let is_frame = |node: &roxmltree::Node| node.attribute("class") == Some("frame");
    let frames = picture.descendants().filter(is_frame).count();
    let recorded = script.lines().filter_map(|line| line.strip_prefix("record "));
    let seconds = recorded.map(|seconds| Duration::from_secs_f64(seconds.parse().unwrap()));
    let recorded: u128 = seconds.map(|time| time.as_millis().div_ceil(200)).sum();
    let shown = script.lines().filter(|line| line.starts_with("show ")).count();
    assert_eq!((frames - shown) as u128, recorded);
    assert!(film.len() < 1_000_000, "{} bytes", film.len());
    let text: String = picture.descendants().filter_map(|node| node.text()).collect();
    let expected = script.lines().filter_map(|line| line.strip_prefix("wait "));
    for word in expected.flat_map(|line| line.split(' ')) {
        assert!(text.contains(word), "{word} is missing in the film");
    }
}

#[test]
fn the_guide_says_what_to_do_about_each_alert() {
    let guide = documents::read("operate/monitoring.md");
    let rules = include_str!("../../assets/deploy/alerts.yaml").lines();
    let alerts: Vec<_> = rules.filter_map(|line| line.trim().strip_prefix("- alert: ")).collect();
    assert_eq!(alerts.len(), guide.matches("`Epaxos").count());
    for alert in alerts {
        assert!(guide.contains(&format!("`{alert}`")), "{alert} is missing");
    }
}
