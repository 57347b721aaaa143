//! The links of the web page.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use epaxos_core::timeline::branch_format::recording;
use epaxos_core::timeline::link::{Link, LinkedLesson, fragment_of};
use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_core::timeline::tree::BranchId;
use serde_json::{Value, json};

use crate::paced::Watched;

/// Returns the number of steps in a link, and the position that it opens.
fn open(link: &str) -> Result<(u64, u64), String> {
    let run = OpenedRun::read("the link", link.as_bytes())?;
    assert_eq!(run.problems, Vec::<String>::new());
    Ok((run.recorded.run_tree.main().len(), run.at))
}

fn link_with(text: &str) -> String {
    let packed = miniz_oxide::deflate::compress_to_vec(text.as_bytes(), 1);
    format!("#at=0&run={}", URL_SAFE_NO_PAD.encode(packed))
}

#[test]
fn a_link_names_a_lesson_or_a_cluster() {
    assert_eq!(Link::parse("https://example.org/a/"), Ok(Link::Start));
    assert_eq!(Link::parse("#lesson=3&from=mail"), Ok(Link::Lesson("3".to_owned())));
    assert_eq!(Link::parse("http://example.org/?a=b#replicas=7"), Ok(Link::Cluster(7)));
    let error = Link::parse("#replicas=4\x1b[2J").unwrap_err();
    assert!(error.starts_with("a cluster has 3, 5, 7 or 9 replicas") && !error.contains('\x1b'));
    assert!(Link::parse("#leson=3").unwrap_err().contains("try #lesson=3"));
    assert!(open("https://example.org/#lesson=3").unwrap_err().starts_with("the link has no run"));
}

#[test]
fn a_shared_link_has_the_run_and_the_position() {
    let run = Watched::after("put x 1", 2000).run;
    let fragment = fragment_of(&run, BranchId::MAIN, 4).unwrap();
    assert_eq!(open(&fragment), Ok((9, 4)));
    assert_eq!(open(&format!(" https://example.org/a/{fragment}\n")), Ok((9, 4)));
}

#[test]
#[ignore = "long"]
fn long_a_link_to_a_long_run_ends_at_the_position() {
    let run = Watched::after("load 40/s", 10_000).run;
    assert!(run.main().len() > 3000);
    assert_eq!(open(&fragment_of(&run, BranchId::MAIN, 3000).unwrap()), Ok((3000, 3000)));
    let error = fragment_of(&run, BranchId::MAIN, 3001).unwrap_err();
    assert!(error.starts_with("a link can have 3000 steps, and this run has 3001"), "{error}");
}

#[test]
fn a_link_that_is_cut_off_anywhere_is_damaged() {
    let fragment = fragment_of(&Watched::after("put x 1", 2000).run, BranchId::MAIN, 4).unwrap();
    for end in "#at=".len()..fragment.len() {
        let error = open(&fragment[..end]).unwrap_err();
        assert!(error.starts_with("the link is damaged"), "{end}: {error}");
    }
    assert!(open(&link_with(&fragment)).unwrap_err().starts_with("the link is damaged"));
}

#[test]
fn a_huge_link_is_refused() {
    let long = format!("#at=0&run={}", "A".repeat(100_000));
    assert_eq!(open(&long).unwrap_err(), "the link is too long: the limit is 100000 characters");
    for text in ["{".repeat(1_000_001), "{}\n".repeat(3003)] {
        assert_eq!(
            open(&link_with(&text)).unwrap_err(),
            "the link unpacks to more than a link may contain"
        );
    }
}

/// Returns the text that a link in the short form unpacks to.
fn columns_of(link: &str) -> String {
    let (_, word) = link.split_once("run=v2").unwrap();
    let word = word.replace("Z2", "_").replace("Z1", "-").replace("Z0", "Z");
    let packed = URL_SAFE_NO_PAD.decode(word).unwrap();
    String::from_utf8(miniz_oxide::inflate::decompress_to_vec(&packed).unwrap()).unwrap()
}

fn short_link_with(columns: &str) -> String {
    let link = link_with(columns).replace('Z', "Z0").replace('-', "Z1").replace('_', "Z2");
    link.replace("run=", "run=v2")
}

#[test]
fn a_link_of_200_steps_fits_into_a_chat_and_has_the_whole_recording() {
    for (lines, milliseconds) in [
        ("load 1/s conflict=20", 25_000),
        ("load 3/s conflict=80", 7_500),
        ("dup 10;loss 10;crash R4;load 2/s conflict=50", 7_300),
    ] {
        let run = Watched::after(lines, milliseconds).run;
        let steps = run.main().len();
        let fragment = fragment_of(&run, BranchId::MAIN, steps).unwrap();
        println!("{lines}: {steps} steps, {} characters", fragment.len());
        assert!(steps >= 200 && fragment.len() < 1900);
        assert!(
            fragment.split_once("run=").unwrap().1.chars().all(|sign| sign.is_ascii_alphanumeric())
        );
        let Ok(Link::Run(unpacked, _)) = Link::parse(&fragment) else { panic!("{lines}") };
        let objects =
            |text: &str| -> Vec<Value> { text.lines().map(|line| line.parse().unwrap()).collect() };
        assert_eq!(objects(&unpacked), objects(&recording(&run, BranchId::MAIN).unwrap()));
    }
}

#[test]
fn a_short_link_whose_replay_diverges_says_so() {
    let run = Watched::after("put x 1;put y 2 @R3", 2000).run;
    let columns = columns_of(&fragment_of(&run, BranchId::MAIN, 0).unwrap());
    assert_eq!(columns.matches("digest").count(), 5);
    assert_eq!(open(&short_link_with(&columns)), Ok((18, 0)));
    for (own, other) in [(r#""value":"1""#, r#""value":"7""#), (r#""execute""#, r#""commit""#)] {
        let link = short_link_with(&columns.replace(own, other));
        let problems = OpenedRun::read("the link", link.as_bytes()).unwrap().problems;
        assert!(problems.concat().contains("has other effects than recorded"), "{other}");
    }
}

#[test]
fn a_short_link_with_odd_columns_is_refused() {
    let nulls = vec![Value::Null; 3003];
    for (columns, reason) in [
        (json!([[], [], [], []]), "is damaged"),
        (json!([[1], [], [], []]), "is damaged"),
        (json!([[i64::MAX, 1], ["R0", "R0"], [null, null], [{}, {}]]), "is damaged"),
        (json!([[1], ["R0"], ["R1"], [{}]]), "is damaged"),
        (json!([nulls, nulls, nulls, nulls]), "unpacks to more"),
        (json!("x".repeat(1_000_000)), "unpacks to more"),
    ] {
        let error = open(&short_link_with(&columns.to_string())).unwrap_err();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn a_link_survives_mail_and_chat_programs() {
    let short = fragment_of(&Watched::after("put x 1", 2000).run, BranchId::MAIN, 4).unwrap();
    let short = LinkedLesson::new("größe".to_owned(), Some(2)).added_to(&short);
    let released = include_str!("../../../../tests/released/2ea6b9e4/link.txt").trim();
    let released = &released[released.find('#').unwrap()..];
    for fragment in [&short, released, "#lesson=week-1-", "#replicas=7", "#challenges"] {
        let link = format!("https://example.org/{fragment}");
        let (start, end) = link.split_at(link.len() - 3);
        let endings =
            [".", ").", ",", "!?", "\"", "**", "。", "%20", "?utm_source=x", "&fbclid=y.", "#top"];
        let encoded = link.replace('#', "%23").replace('=', "%3D").replace('&', "%26");
        let others = [
            format!("<{link}>"),
            format!("{start}\r\n> {end}"),
            format!("{start}\u{200b}{end}"),
            format!("https://example.net/?url={encoded}&data=1"),
            link.replace('&', "&amp;"),
            link.replace('ö', "%C3%B6").replace('#', "?utm_source=x#"),
        ];
        let expected = Ok(Link::parse(&link).unwrap());
        for changed in endings.map(|ending| format!("{link}{ending}")).into_iter().chain(others) {
            assert!(Link::is_one(&changed) && Link::parse(&changed) == expected, "{changed}");
            assert_eq!(LinkedLesson::of(&changed), LinkedLesson::of(&link));
        }
    }
    assert_eq!(LinkedLesson::of(&short), Some(LinkedLesson::new("größe".to_owned(), Some(2))));
}
