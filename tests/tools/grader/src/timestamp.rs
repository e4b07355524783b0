//! Parses and formats timestamps, which are stored as seconds since the Unix epoch.

use rawzip::time::UtcDateTime;

/// Parses a time with its zone, such as `2026-12-20 07:59:12.123 Z` or `2026-12-19T23:59-08:00`. If the seconds are
/// omitted, they default to 59, so that a deadline includes its whole minute.
pub(crate) fn parse(text: &str) -> Option<i64> {
    let (date, rest) = text.trim().split_once([' ', 'T'])?;
    let (clock, zone) = rest.split_at(rest.find(['Z', 'U', '+', '-'])?);
    let [year, month, day] = date.split('-').collect::<Vec<_>>()[..] else { return None };
    let (hour, minute, second) = match clock.trim().split('.').next()?.split(':').collect::<Vec<_>>()[..] {
        [hour, minute] => (hour, minute, "59"),
        [hour, minute, second] => (hour, minute, second),
        _ => return None,
    };
    let [month, day, hour, minute, second] = [month, day, hour, minute, second].map(|number| number.parse().ok());
    let year = year.parse().ok().filter(|year| *year >= 1970)?;
    let time = UtcDateTime::from_components(year, month?, day?, hour?, minute?, second?, 0)?;
    Some(time.to_unix() - offset_s(zone)?)
}

/// Formats a time in UTC, such as `2026-12-20T07:59:12Z`.
pub(crate) fn format(seconds: i64) -> String {
    let time = UtcDateTime::from_unix(seconds);
    let date = format!("{}-{:02}-{:02}", time.year(), time.month(), time.day());
    format!("{date}T{:02}:{:02}:{:02}Z", time.hour(), time.minute(), time.second())
}

/// Returns how far a zone such as `+05:30` is ahead of UTC.
fn offset_s(zone: &str) -> Option<i64> {
    if matches!(zone, "Z" | "UTC") {
        return Some(0);
    }
    let digits = zone.strip_prefix(['+', '-'])?.replace(':', "");
    let number = i64::from(digits.parse::<u16>().ok().filter(|_| digits.len() == 4)?);
    let sign = if zone.starts_with('-') { -1 } else { 1 };
    (number <= 1400 && number % 100 < 60).then_some(sign * 60 * (number / 100 * 60 + number % 100))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_needs_its_zone_and_is_printed_in_utc() {
        for text in ["2026-12-20 07:59:59.123456000 Z", "2026-12-19 23:59 -08:00", "2026-12-20T13:29:59+0530"] {
            assert_eq!(parse(text).map(format).as_deref(), Some("2026-12-20T07:59:59Z"), "{text}");
        }
        for text in ["2026-12-19 23:59", "2026-12-19", "2026-02-30 10:00 Z", "2026-12-19 23:59 -8", "19-12-26 23:59 Z"]
        {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
