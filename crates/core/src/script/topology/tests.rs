//! Tests of topologies as people write and publish them.

use super::*;

fn words(text: &str) -> String {
    let topology = parse(text).expect(text);
    let written = to_words(&topology);
    assert_eq!(parse(&written), Ok(topology), "{written}");
    written
}

#[test]
fn pairs_may_have_long_names_spaces_and_both_directions() {
    let text = "Ireland - São_Paulo = 180 ms\nIreland-Oregon=120ms Oregon-Ireland=124\u{a0}ms\n\
                São_Paulo–Oregon=0.17 s # far";
    assert_eq!(words(text), "Ireland-São_Paulo=180ms Ireland-Oregon=122ms São_Paulo-Oregon=170ms");
    assert_eq!(
        words("eu-west-1-eu-west-2=9ms us-east-1-eu-west-1=70ms eu-west-2/us-east-1=76ms"),
        "eu-west-1/eu-west-2=9ms eu-west-1/us-east-1=70ms eu-west-2/us-east-1=76ms"
    );
}

#[test]
fn a_table_gives_the_mean_of_both_directions() {
    for text in [
        ",a-1,b,c\na-1,0,10.5,20\nb,11.5,0,30\nc,20,30,0\n",
        "Times\nfrom;a-1;b;c;\n\nc;20;30 ms;1,2\n\"a-1\";-;10,5;20\nb;11,5;;30\n",
        "\ta-1\tb\tc\na-1\t\t11\t20\nb\t\t\t30\nc\n",
        "sep=,\n,a-1,b,c\nA-1,0,1.1E+01,20\nB,11,0,30 # far",
        ",a-1,b,c,Remarks\na-1,0,11,20,\"p50, rtt=ping\"\nb,11,0,30,7\nc,20,30,0,\n",
        ";city;a-1;b;c;notes (2024)\na-1;São Paulo;0;11;20\nb;Oslo;;;30\n",
        ",a-1,b,c\na-1,0,11,20,near\nb,11,0,30\n",
        "    a-1 b c note\na-1 0 11 20 in 2 racks\nb 11 0 30 far",
        "# rtt=ping\n    a-1 b c\na-1 0 11 20\nb 11 0 30\nc 20 30 0",
    ] {
        assert_eq!(words(text), "a-1/b=11ms a-1/c=20ms b/c=30ms", "{text}");
    }
}

#[test]
fn blank_cells_and_other_forms_of_a_table_keep_each_time_in_its_place() {
    for text in [
        "  a   b   c\na     50  240\nb 50      250\nc 240 250",
        "  a b  c\nc 240 250\na   50 240\nb 50   250",
        "  a b  c\na   50 240\nb      250\nc",
        "  a b  c\na 0 50 240\nb   0  250\nc      0",
        "  a   b   c\na\nb 50\nc 240 250",
        "  a   b   c\na -\nb 50  -\nc 240 250 -",
        ",a,b,c\na,50,240\nb,50,250\nc,240,250",
        "|  | a | b | c |\n| :-- | --: | --- | --- |\n| **a** | | 50 | 240 |\n| b | 50 | | 250 |",
        "from,to,rtt\na,b,50\na,c,240\nb,c,250",
        "a b 50ms\na c 240 ms\nc b 250",
    ] {
        assert_eq!(words(text), "a-b=50ms a-c=240ms b-c=250ms", "{text}");
    }
}

#[test]
fn an_error_names_its_line_and_cause() {
    for (text, error) in [
        ("a-1-b-1=1ms\na-1-c-1=1ms", "line 1: a-1-b-1 has several hyphens; put / between"),
        (",a,b,c\nd,1,2,3", "line 2: \"d\" has no column; the columns are a, b, c"),
        (",a,b,a\na,0,1,2", "line 1: a has two columns"),
        (",a,b,c\na,0,1,5,2,5", "line 2: a has 5 times for 3 sites"),
        (";a;b;c\na;0;1,200;3", "line 2: \"1,200\" for b: the comma may mark thousands"),
        (",a,b,c\na,0,far,3", "line 2: \"far\" for b: "),
        (",a,b,c\na,0,#N/A,3", "line 2: \"#N/A\" for b: "),
        ("a b c\na 50 240\nb 50 0 250", "line 2: a has 2 times for 3 sites; write -"),
        (",a,b,c\na,0,240,9\nb,50,0,250", "line 3: b has 50ms to a, but a has 240ms to b"),
        ("from,to,rtt\na,b,50\na,c,n/a\nb,c,250", "line 3: \"n/a\" for c: "),
        ("from,to,rtt\na,b,\na,c,240\nb,c,250", "line 2: \"\" for b: "),
        (",a,b,c\na,0,1,3", "the round-trip time b-c is missing"),
    ] {
        let found = parse(text).expect_err(text);
        assert!(found.starts_with(error), "{found}");
    }
}
