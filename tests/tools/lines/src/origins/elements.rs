//! Says which element of a collection a write is about.

use probed::debug_text::cut;

use super::site::Site;
use super::steps::{Spot, Steps};
use super::trail::Trail;
use crate::forms::{Binding, Form, Member, encloses};
use crate::notes::Length;
use crate::recorded::Recorded;

/// The most characters of the code that selects an element, and of its key.
const CODE_CHARS_MAX: usize = 40;
const KEY_CHARS_MAX: usize = 24;

impl<'r> Recorded<'r> {
    /// Describes the element that contains the place which is written at `spot`, by the code and the values that have
    /// selected it.
    pub(crate) fn element_of(&self, steps: &Steps<'r>, spot: Spot) -> Option<String> {
        let mut trail = Trail::new(self);
        let statement = trail.begin(steps, spot)?;
        // An assignment and a method call both begin with their target.
        let target = statement.at(&(statement.code.start..statement.code.start + steps.named(spot)?.label.len()));
        let mut sites = std::iter::successors(Some(target), |site| trail.step(site));
        sites.find_map(|site| selection(&site))
    }
}

fn selection(site: &Site<'_>) -> Option<String> {
    let steps = &site.steps;
    let describe = |spot: Spot| {
        Some(format!("{} = {}", steps.named(spot)?.label, Length::Brief.value(steps.text(spot)?, KEY_CHARS_MAX)))
    };
    let key = match site.form()? {
        Form::Part(collection, Member::Element(_)) => collection.end..site.code.end,
        Form::Call(call) if call.name == "get_mut" || call.name == "entry" => call.arguments.get(1)?.clone(),
        Form::Variable(variable) if let Binding::Item(source) = &variable.source => {
            // A loop over a map, or one with `enumerate`, binds the key first.
            let item = site.binding(variable, source)?;
            let key = steps.named(Spot::of(item.end)).filter(|key| key.label != variable.name);
            let key = key.and_then(|_| describe(Spot::of(item.end))).map(|key| format!("where {key}"));
            return key.or_else(|| Some(format!("in iteration {}", item.position_in_loop()? + 1)));
        }
        _ => return None,
    };
    let value = site.read_where(|code| encloses(&key, code)).and_then(describe);
    let code = cut(&site.file().text[site.code.clone()], CODE_CHARS_MAX);
    Some(format!("in `{code}`{}", value.map(|value| format!(", where {value}")).unwrap_or_default()))
}
