//! The links of the web page.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use epaxos_core::timeline::link::{Link, fragment_of};
use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_core::timeline::tree::BranchId;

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
fn a_link_to_a_long_run_ends_at_the_position() {
    let run = Watched::after("load 40/s", 10_000).run;
    assert!(run.main().len() > 3000);
    assert_eq!(open(&fragment_of(&run, BranchId::MAIN, 3000).unwrap()), Ok((3000, 3000)));
    let error = fragment_of(&run, BranchId::MAIN, 3001).unwrap_err();
    assert!(error.starts_with("a link holds 3000 steps, and this run has 3001"), "{error}");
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
            "the link unpacks to more than a link may hold"
        );
    }
}
