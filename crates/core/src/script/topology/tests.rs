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
fn headings_and_titles_give_the_unit_and_the_direction() {
    for text in [
        "from,to,rtt (s)\na,b,0.05\na,c,0.24\nb,c,0.25",
        "from;to;Latency [sec]\na;b;0,05\na;c;0,24\nb;c;250 ms",
        "from,to,RTT (µs)\na,b,50000\na,c,240000\nb,c,250000",
        "from,to,rtt_us\na,b,50000\na,c,240000\nb,c,250000",
        "from to rtt in ns\na b 5e7\na c 2.4e8\nb c 2.5e8",
        "from,to,one-way ms\na,b,25\na,c,120\nb,c,125ms",
        "rtt (s),a,b,c\na,0,0.05,0.24\nb,0.05,0,0.25",
        "RTT (μs),a,b,c,note\na,0,50000,240000,near\nb,50000,0,250000",
        "one-way ms,a,b,c\na,0,24,120\nb,26,0,125",
        "(s),a,b,c\na,0,0.05,0.24\nb,0.05,0,0.25",
        "One-way delay in seconds\n,a,b,c\na,0,0.025,0.12\nb,0.025,0,0.125",
        "# ping, microseconds\n a b c\na 0 50000 240000\nb 50000 0 250000",
        // None of these is a unit.
        "site(s),a,b,c\na,0,50,240\nb,50,0,250",
        "# ping for 60 s\n# it's far\n# latency within the US\n# rtt from central-us\n,a,b,c\na,0,50,240\nb,50,0,250",
    ] {
        assert_eq!(words(text), "a-b=50ms a-c=240ms b-c=250ms", "{text}");
    }
}

#[test]
fn a_list_may_have_further_columns() {
    for text in [
        "from,to,rtt,remark\na,b,50,near\na,c,240,\nb,c,250,via 2 hops",
        "a,b,50,near\na,c,240,far\nb,c,250,far",
        "from,to,link,rtt (s)\na,b,fibre,0.05\na,c,sea,0.24\nb,c,sea,0.25",
        "from,to,samples,rtt\na,b,7,50\na,c,7,240\nb,c,9,250",
        "a b 50 in 2 racks\na c 240\nb c 250 far",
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
        ("from,to,min,max\na,b,1,2\na,c,1,2\nb,c,1,2", "line 2: several columns have numbers"),
        ("from,to,rtt,note\na,b,50,x\na,c,n/a,y\nb,c,250,z", "line 3: \"n/a\" for c: "),
        ("# rtt in s\nrtt (ms),a,b,c\na,0,1,2", "line 2: \"rtt (ms)\" names a second unit"),
        ("one-way rtt,a,b,c\na,0,1,2", "line 1: \"one-way rtt\" names round trips and one-way"),
        ("rtt (us);a;b;c\na;0;50,000;2", "line 2: \"50,000\" for b: the sign may mark"),
        ("rtt (us);a;b;c\na;0;50.000;2", "line 2: \"50.000\" for b: the sign may mark"),
        (",a,b,c\na,0,1,3", "the round-trip time b-c is missing"),
    ] {
        let found = parse(text).expect_err(text);
        assert!(found.starts_with(error), "{found}");
    }
}

fn chosen(text: &str, sites: &str) -> Result<String, String> {
    let sites: Vec<_> = sites.split(',').map(str::to_owned).collect();
    parse_sites(text, &sites).map(|topology| to_words(&topology))
}

#[test]
fn the_chosen_sites_of_fifty_come_in_their_order() {
    let label = |site: u32| format!("Region (No. {site}) site-{site}");
    let cell = |from: u32, to: u32| {
        if from + to == 90 { "n/a".to_owned() } else { (from + to).to_string() }
    };
    let row =
        |from| (0..50).map(|to| cell(from, to)).fold(label(from), |row, cell| row + "," + &cell);
    let heading = (0..50).map(label).fold("from/to".to_owned(), |row, cell| row + "," + &cell);
    let table = (0..50).map(row).fold(heading, |table, row| table + "\n" + &row);
    let pairs = || (0..50).flat_map(|from| (0..50).map(move |to| (from, to)));
    let list: Vec<_> =
        pairs().map(|(from, to)| format!("site-{from},site-{to},{}", from + to)).collect();
    let words = pairs().filter(|(from, to)| from < to);
    let words: Vec<_> =
        words.map(|(from, to)| format!("site-{from}/site-{to}={}ms", from + to)).collect();
    for text in [table, list[1..].join("\n"), words.join("\n")] {
        let three = chosen(&text, "site-49,SITE-3,site-10");
        assert_eq!(
            three.as_deref(),
            Ok("site-49/SITE-3=52ms site-49/site-10=59ms SITE-3/site-10=13ms")
        );
        let refusal = chosen(&text, "site-1,site-2,site-77").unwrap_err();
        assert!(
            refusal.starts_with("no time leads from site-77") && refusal.contains("site-40"),
            "{refusal}"
        );
        assert!(parse(&text).unwrap_err().contains("--sites"), "{:?}", parse(&text));
    }
    assert_eq!(chosen("a-b=1ms", "a,b,a"), Err("--sites has a twice".to_owned()));
}
