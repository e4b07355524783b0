//! Tests that a grade sheet is parsed the same way regardless of how a spreadsheet program saved it.

use csv::{QuoteStyle, Terminator};
use proptest::prelude::*;
use proptest::sample::select;

use super::imports::{GRADEBOOK, WORKSHEET};
use crate::results::import::Roster;

/// A way to save a sheet.
#[derive(Clone, Debug)]
struct Dialect {
    encoding: &'static str,
    has_mark: bool,
    separator: u8,
    has_separator_line: bool,
    line_end: &'static str,
    quotes_all: bool,
    /// The table has a title, a remark, empty rows and an empty column.
    is_padded: bool,
    id_suffix: &'static str,
    maximum_suffix: &'static str,
}

prop_compose! {
    fn dialects()(
        encoding in select(&["UTF-8", "UTF-16LE", "UTF-16BE", "Windows-1252"][..]),
        separator in select(&b",;\t"[..]),
        line_end in select(&["\n", "\r\n", "\r"][..]),
        id_suffix in select(&["", ".0", ",0", ".00"][..]),
        maximum_suffix in select(&["", ".00", ",00"][..]),
        [has_mark, has_separator_line, quotes_all, is_padded] in any::<[bool; 4]>(),
    ) -> Dialect {
        Dialect { encoding, has_mark, separator, has_separator_line, line_end, quotes_all, is_padded, id_suffix, maximum_suffix }
    }
}

impl Dialect {
    fn save(&self, mut rows: Vec<Vec<String>>) -> Vec<u8> {
        if self.is_padded {
            rows.splice(0..0, [vec!["Grades, spring".into()], vec![String::new(); 3]]);
            rows.insert(3, vec![String::new(), String::new(), "a remark".into()]);
            rows.push(vec![String::new(); 2]);
            rows.iter_mut().for_each(|row| row.insert(0, String::new()));
        }
        let mut text = String::new();
        if self.has_separator_line {
            text = format!("sep={}{}", char::from(self.separator), self.line_end);
        }
        for row in rows {
            let quotes = if self.quotes_all { QuoteStyle::Always } else { QuoteStyle::Necessary };
            let mut builder = csv::WriterBuilder::new();
            let mut writer =
                builder.delimiter(self.separator).quote_style(quotes).terminator(Terminator::CRLF).from_writer(vec![]);
            writer.write_record(row).unwrap();
            text += String::from_utf8(writer.into_inner().unwrap()).unwrap().trim_end_matches("\r\n");
            text += self.line_end;
        }
        let marked = format!("\u{feff}{text}");
        match self.encoding {
            "UTF-8" => if self.has_mark { marked } else { text }.into_bytes(),
            "UTF-16LE" => marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            "UTF-16BE" => marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            _ => text.chars().map(|character| if character == 'Š' { 0x8a } else { character as u8 }).collect(),
        }
    }
}

/// Returns names with accents, separators, quotes and line breaks.
fn names() -> impl Strategy<Value = Vec<String>> {
    let piece = select(&["é", "ü", "Š", ",", ";", "\t", "\"", "\n", "\r\n", " ", "a", "7", "="][..]);
    prop::collection::vec(prop::collection::vec(piece, 0..8).prop_map(|pieces| format!("N{}n", pieces.concat())), 1..6)
}

fn row(cells: &[&str]) -> Vec<String> {
    cells.iter().map(|&cell| cell.to_owned()).collect()
}

fn check(bytes: &[u8], names: &[String], maximum: u32, column: &str) {
    let roster = Roster::read(bytes, None).unwrap();
    let students = Vec::from_iter(roster.students.iter().map(|student| (student.id.clone(), &student.name)));
    assert_eq!(students, Vec::from_iter((100..).map(|id| id.to_string()).zip(names)));
    assert_eq!((roster.maximum, &*roster.column), (Some(f64::from(maximum)), column));
}

#[test]
fn names_in_windows_1252_keep_their_letters() {
    let names = [
        "Irène",
        "Anaïs",
        "Benoît",
        "Müller",
        "Núñez",
        "Søren",
        "Þórður",
        "Conceição",
        "Žižek",
        "Šmíd",
        "D’Arcy",
        "Çöl",
    ];
    let large_class = Vec::from_iter(names.into_iter().cycle().take(300).map(String::from));
    let small_classes = [1, 2].into_iter().flat_map(|size| names.map(|name| vec![name.to_owned(); size]));
    let namesakes = ["Žižek", "Šmíd"].map(|name| vec![name.to_owned(); 30]);
    for class in small_classes.chain(namesakes).chain([large_class]) {
        let rows = String::from_iter((100..).zip(&class).map(|(id, name)| format!("{name},{id},x,A,\r\n")));
        let text = format!("Student,ID,SIS Login ID,Section,Lab (71)\r\nPoints Possible,,,,9\r\n{rows}");
        check(&encoding_rs::WINDOWS_1252.encode(&text).0, &class, 9, "Lab (71)");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_gradebook_is_read_in_every_dialect(dialect in dialects(), names in names(), maximum in 1..2000_u32) {
        let column = "Übung 2, a, b, c, d; e (71)";
        let mut rows = vec![
            row(&["Student", "ID", "SIS Login ID", "Section", column]),
            row(&["    Points Possible", "", "", "", &format!("{maximum}{}", dialect.maximum_suffix)]),
        ];
        rows.extend((100..).zip(&names).map(|(id, name)| row(&[name, &format!("{id}{}", dialect.id_suffix), "x", "A"])));
        check(&dialect.save(rows), &names, maximum, column);
    }

    #[test]
    fn a_worksheet_is_read_in_every_dialect(
        dialect in dialects(), names in names(), maximum in 1..2000_u32, grade in select(&["", "1,50", "1.5"][..]),
    ) {
        let maximum_cell = format!("{maximum}{}", dialect.maximum_suffix);
        let mut rows = vec![row(&["Identifiant", "Nom", "Numéro", "Évaluateur", "Note", "Note maximale", "Modifiée"])];
        for (id, name) in (100..).zip(&names) {
            rows.push(row(&[&format!("Participant{id}"), name, "4711", "", grade, &maximum_cell, "-"]));
        }
        check(&dialect.save(rows), &names, maximum, "Note");
    }

    #[test]
    fn a_damaged_sheet_is_read_or_rejected(
        sheet in select(&[GRADEBOOK, WORKSHEET][..]),
        edits in prop::collection::vec((any::<prop::sample::Index>(), 0..40_usize, select(&b",;\"\n\0\xff1"[..])), 1..6),
    ) {
        let mut bytes = sheet.as_bytes().to_vec();
        for (index, length, byte) in edits {
            let start = index.index(bytes.len());
            bytes.splice(start..bytes.len().min(start + length), [byte]);
        }
        if let Ok(roster) = Roster::read(&bytes, (sheet == GRADEBOOK).then_some("71")) {
            prop_assert!(!roster.students.is_empty());
            prop_assert!(roster.students.iter().all(|student| student.cells.len() == roster.headings.len()));
        }
    }
}
