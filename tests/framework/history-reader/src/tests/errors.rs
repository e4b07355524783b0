//! Tests the error messages for malformed history files, and the decoding of unusual encodings.

use crate::{decode, read};

fn rejected(text: &str) -> String {
    read(text, true).expect_err(text).to_string()
}

#[test]
fn a_wrong_line_is_named_with_what_was_expected() {
    let get = r#"{:process 1, :type :invoke, :f :get, :key "0", :value nil}"#;
    let put = r#"{:process 1, :type :invoke, :f :put, :key "0", :value "a"}"#;
    let log = "INFO jepsen.util - 0 ";
    let rows: &[(&[&str], &str)] = &[
        // Lines.
        (&["hello"], "line 1: expected an operation (an EDN map or PROCESS :TYPE :F VALUE), found \"hello\""),
        (&[log, ":invoke :read"], "line 1: expected a value after :read"),
        (&[log, ":begin :read nil"], "line 1: expected :invoke, :ok, :fail or :info, found :begin"),
        (&[log, ":invoke"], "line 1: expected a function such as :read after :invoke"),
        (&[log, ":invoke :read nil 7"], "line 1: expected the end of the line, found \"7\""),
        (&["-1 :invoke :read nil"], "line 1: expected a process number or :nemesis, found -1"),
        (&[log, ":invoke :cas 7"], "line 1: expected an [old new] pair such as [0 3], found 7"),
        (&[log, ":invoke :cas [7 8"], "line 1: expected ], found the end of the file"),
        (&["0 :invoke :write 1\n0 :okay :write 1"], "line 2: expected an operation (an EDN map or"),
        (&["0 :invok :write 1\n0 :ok :write 1"], "line 1: expected an operation (an EDN map or"),
        // Functions.
        (
            &[log, ":invoke :txn [[:r 1 nil]]"],
            "line 1: a :txn reads and writes several keys at once; transactions are not supported",
        ),
        (&[log, ":invoke :enqueue 1"], "unsupported operation :enqueue"),
        (&[log, ":invoke :get nil"], "line 1: expected a :key, which :get requires"),
        // Maps.
        (&["{:process 1, :process 2}"], "line 1: duplicate key :process in the map"),
        (&["{:process 1, :type :invoke}"], "line 1: expected a :f in the map"),
        (&["{:process :a, :type :invoke, :f :read}"], "line 1: expected a process number or :nemesis, found :a"),
        (&["{:process 1, :type :invoke"], "line 1: expected }, found the end of the file"),
        (&["{:process 1, :type}"], "line 1: expected a value for :type, found \"}\""),
        (&["[", get, "\n", "{:process 1"], "line 2: expected }, found the end of the file"),
        (&["[", get, "\n\n)"], "line 3: expected ], found \")\""),
        (&["[", get, "\n\n"], "line 3: expected ], found the end of the file"),
        (&["[", get, "]\n[]"], "line 2: expected the end of the file, found \"[]\""),
        (&[get, "\n7"], "line 2: expected a map with :process, :type, :f and :value, found 7"),
        (&["{:valid? true}"], "line 1: expected a :process in the map"),
        // Strings and characters.
        (&[r#"{:process 1, :value "a}"#], "line 1: expected a closing \", found the end of the file"),
        (&[r#"{:process 1, :value "\q"}"#], "found \\q"),
        (&[r#"{:process 1, :value "\u00g0"}"#], "line 1: expected four hex digits after \\u"),
        (&[r#"{:process 1, :value "\u00f"}"#], "line 1: expected four hex digits after \\u, found 00f"),
        (&[r#"{:process 1, :value "\u00é0"}"#], "line 1: expected four hex digits after \\u"),
        (&[r#"{:process 1, :value "\ud83e\u"}"#], "line 1: expected four hex digits after \\u"),
        (
            &[r#"{:process 1, :value \nothing}"#],
            "line 1: expected a character such as \\a or \\newline, found \\nothing",
        ),
        (
            &["{:process\u{a0}1, :value \"a\u{a0}b\"}"],
            "line 1: expected a space, found a no-break space (common in text copied from",
        ),
        (&["0 :invoke :write\u{a0}1"], "line 1: expected a space, found a no-break space (common in text copied from"),
        (&["{:process 1, :value “a b”}"], "line 1: expected \", found “; replace all typographic quotes"),
        // Errors that involve more than one event.
        (&[get, "\n", get], "line 2: process 1 starts a new call, but its Get(\"0\") on line 1 has not returned"),
        (
            &["\n", r#"{:process 1, :type :ok, :f :get, :key "0", :value "a"}"#],
            "line 2: process 1 returns without a matching call",
        ),
        (
            &[get, r#"{:process 1, :type :ok, :f :get, :key "1", :value "a"}"#],
            "line 1: process 1 returns from :get on key 1, but its call on line 1 was Get(\"0\")",
        ),
        (&[get, r#"{:process 1, :type :ok, :f :put, :key "0"}"#], "line 1: process 1 returns from :put, but"),
        (
            &[get, r#"{:process 1, :type :ok, :f :get, :key "0", :value [1 2]}"#],
            "line 1: expected a string or a number, found [1 2]",
        ),
        (
            &[put, r#"{:process 1, :type :ok, :f :put, :key "0", :value "b"}"#],
            "line 1: process 1 returns \"b\", but its call on line 1 was Put(\"0\", \"a\")",
        ),
        (
            &["0 :invoke :read [1 nil]\n0 :ok :read 7"],
            "line 2: expected a [key value] pair like those in the calls, found 7",
        ),
        (&[get, "{:process 2, :type :invoke, :f :read}"], "line 1: expected a :key, as in the earlier calls"),
        (&["{:process 2, :type :invoke, :f :read}", get], "line 1: unexpected :key; the earlier calls do not have one"),
    ];
    for (parts, message) in rows {
        let text = parts.concat();
        assert!(rejected(&text).contains(message), "{text}: {}", rejected(&text));
    }
    assert_eq!(rejected(" \n\n"), "is empty: expected a history");
}

#[test]
fn a_value_that_is_nested_too_deeply_is_rejected() {
    for (open, close) in [("[", "]"), ("{:a ", "}"), ("#a ", ""), ("#_ ", ""), ("^", "")] {
        let form = |depth| format!("0 :invoke :write [{}1 1 {}]", open.repeat(depth), close.repeat(depth));
        assert_eq!(rejected(&form(1_000_000)), "line 1: brackets are nested more than 200 levels deep");
    }
    let deep = format!("0 :invoke :write {}{}", "[".repeat(190), "]".repeat(190));
    assert!(read(&deep, true).is_ok());
}

#[test]
fn text_is_read_as_editors_save_it() {
    let text = "; Müller 🦀\n{:process 0,\n\n :type :invoke, :f :write, :value \"Müller 🦀\"}\n{:process 0 :type :ok :f :write}\n";
    let utf16 = |unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect::<Vec<u8>>();
    let expected = read(text, true).expect("it is right");
    let lines = |end: &str| text.replace('\n', end).into_bytes();
    for (name, bytes) in [
        ("UTF-8", lines("\n")),
        ("UTF-8 with a mark", [b"\xef\xbb\xbf", text.as_bytes()].concat()),
        ("UTF-16 LE", [b"\xff\xfe", &utf16(u16::to_le_bytes)[..]].concat()),
        ("UTF-16 BE", [b"\xfe\xff", &utf16(u16::to_be_bytes)[..]].concat()),
        ("Windows line ends", lines("\r\n")),
        ("old Mac line ends", lines("\r")),
    ] {
        let text = decode(bytes).unwrap_or_else(|malformed| panic!("{name}: {malformed}"));
        assert_eq!(read(&text, true).as_ref(), Ok(&expected), "{name}");
    }
}

#[test]
fn bytes_that_are_no_text_are_named() {
    for (bytes, message) in [
        (&b"0\n\r\n\r0 M\xfcller"[..], "line 4: expected UTF-8 text: the file is damaged or uses a legacy encoding"),
        (b"\xfc", "line 1: expected UTF-8 text"),
        (b"0\r\xfc", "line 2: expected UTF-8 text"),
        (b"\x1f\x8b\x08\0", "is compressed: decompress it with `gzip -dc FILE | cargo lab history -`"),
        (b"PK\x03\x04", "is an archive"),
        (b"JEPSEN\0\0", "is a binary Jepsen test file: use the history.edn in the same folder"),
        (b"\xff\xfe0\0:", "line 1: expected UTF-8 text: the file is damaged"),
        (b"\xff\xfe\n\0\0\xd80\0", "line 2: expected UTF-8 text: the file is damaged"),
    ] {
        let malformed = decode(bytes.to_vec()).expect_err(message).to_string();
        assert!(malformed.starts_with(message), "{malformed}");
    }
}
