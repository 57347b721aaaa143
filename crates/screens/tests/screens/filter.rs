//! Filters of the trace.

use epaxos_observe::network::fields::EventFields;
use epaxos_observe::network::query::Query;

use crate::scripted_cluster::ScriptedCluster;

/// Returns the lines of the trace that match a filter.
fn matching_lines(cluster: &ScriptedCluster, filter: &str) -> Vec<String> {
    let query = Query::parse(filter);
    let lines = cluster.view().trace.iter().filter(|line| {
        query.matches(&EventFields::of_line(line, cluster.view()), || line.to_string())
    });
    lines.map(ToString::to_string).collect()
}

#[test]
fn each_term_narrows_the_trace() {
    let cluster = ScriptedCluster::conflict();
    let all = matching_lines(&cluster, "").len();
    for (term, word) in [
        ("kind:accept", "Accept"),
        ("replica:R3", "R3"),
        ("instance:R0.0", "R0.0"),
        ("event:status", "("),
        ("path:slow", "R"),
        ("committed", "committed"),
    ] {
        let lines = matching_lines(&cluster, term);
        assert!(!lines.is_empty() && lines.len() < all, "{term}: {} of {all}", lines.len());
        assert!(lines.iter().all(|line| line.contains(word)), "{term}: {lines:#?}");
    }
}

#[test]
fn an_exclamation_mark_negates_a_term() {
    let cluster = ScriptedCluster::conflict();
    let (with, without) =
        (matching_lines(&cluster, "kind:accept"), matching_lines(&cluster, "!kind:accept"));
    assert_eq!(with.len() + without.len(), matching_lines(&cluster, "").len());
    assert_eq!(matching_lines(&cluster, "!"), matching_lines(&cluster, ""));
}

#[test]
fn replies_match_the_key_of_their_instance() {
    let cluster = ScriptedCluster::conflict();
    assert!(matching_lines(&cluster, "key:x kind:PreAcceptReply").len() > 2);
    assert!(matching_lines(&cluster, "key:nothing").is_empty());
}

#[test]
fn invalid_terms_are_searched_as_text() {
    let cluster = ScriptedCluster::conflict();
    assert_eq!(matching_lines(&cluster, "replica:absent"), Vec::<String>::new());
    assert!(!matching_lines(&cluster, "SLOW path:").is_empty());
}
