//! Renders an HTML table that the reader can sort by any column.
//!
//! The class page holds both students' text and the secret seeds, so its security policy forbids all scripts. Instead,
//! each row lists its rank in every column, and each heading contains a radio button for either direction.
//! `class_page.css` orders the rows by their ranks in the selected column.

use super::text::markup;

/// The value that a cell is sorted by. A missing number comes before all others.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Key {
    Number(Option<u64>),
    Text(String),
}

pub(super) struct Cell {
    pub(super) key: Key,
    /// The CSS classes of the cell.
    pub(super) class: &'static str,
    pub(super) html: String,
}

impl Cell {
    /// Creates a cell that displays `html` and is sorted by `text`, ignoring case.
    pub(super) fn text(text: &str, html: String) -> Self {
        Self { key: Key::Text(text.to_lowercase()), class: "", html }
    }
}

/// Returns the table. Each heading is a pair of its text and its CSS classes, and each row has one cell per heading.
pub(super) fn html(headings: &[(&str, &str)], rows: &[Vec<Cell>]) -> String {
    let (mut style, mut head) = (String::new(), String::new());
    let mut ranks = vec![String::new(); rows.len()];
    for (column, (title, class)) in headings.iter().enumerate() {
        let title = markup(title);
        let buttons = ["ascending", "descending"].map(|order| {
            format!("<input type=\"radio\" name=\"sort\" value=\"{order}\" aria-label=\"Sort by {title}, {order}\">")
        });
        head += &format!("<th class=\"{class}\">{title}{}</th>", buttons.concat());
        style += &format!("table:has(th:nth-child({}) :checked) tr{{--rank:var(--rank{column})}}", column + 1);

        let mut keys = Vec::from_iter(rows.iter().map(|row| &row[column].key));
        keys.sort();
        for (row, ranks) in rows.iter().zip(&mut ranks) {
            *ranks += &format!("--rank{column}:{};", keys.partition_point(|key| **key < row[column].key));
        }
    }
    let body = String::from_iter(rows.iter().zip(ranks).map(|(row, ranks)| {
        let cells = row.iter().map(|Cell { class, html, .. }| format!("<td class=\"{class}\">{html}</td>"));
        format!("<tr style=\"{ranks}\">{}</tr>\n", String::from_iter(cells))
    }));
    format!(
        "<style>{style}</style><table style=\"--columns:{}\"><thead><tr>{head}</tr></thead>\n\
         <tbody>{body}</tbody></table>",
        headings.len()
    )
}
