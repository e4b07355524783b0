//! Remembers the last traced write to each piece of memory, and finds the one behind a value that is read.
//!
//! Values move, and untraced code changes them, so an address alone proves nothing. A write is named only if all of
//! these hold:
//!
//! 1. It belongs to the same incarnation of the server, and for a variable, to the same thread.
//! 2. No other object can have taken its place. That may happen if a struct literal builds another object of its type,
//!    or if a collection that can contain the object changes as a whole.
//! 3. The whole text of the value that it left equals the text of the value that is read.
//!
//! A struct literal has no lasting address. Its fields are found by their names instead, but only while it is the only
//! literal of its type in that incarnation, and only if no derived trait can create such an object without a probe.
//!
//! Each write replaces the earlier ones at its address, so the ledger grows only with the memory that the program uses.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use rangemap::RangeMap;

use crate::debug_text::{Group, has_field};
use crate::protocol::{FieldName, Point, Writer};
use crate::type_names::Type;
use crate::value_text::Text;

/// How many writes of each field are found by name, if the only literal of a type may have been cloned.
const NAMED_WRITES_MAX: usize = 8;

/// One incarnation of a node, in one simulation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Life {
    pub(crate) copy: u32,
    pub(crate) node: Option<u32>,
    pub(crate) incarnation: u32,
}

/// A field, with the type that it belongs to.
pub(crate) type Field = (Arc<Type>, &'static str);

/// A place with its current value.
#[derive(Clone)]
pub(crate) struct Site {
    pub(crate) life: Life,
    pub(crate) bytes: Range<usize>,
    pub(crate) kind: Arc<Type>,
    pub(crate) text: Text,
    /// The fields that lead to the place from the last pointer or index, outermost first.
    pub(crate) fields: Vec<Field>,
    /// True if the place is a variable, or a part of one.
    pub(crate) is_local: bool,
}

#[derive(Clone)]
pub(crate) struct Write {
    pub(crate) point: Point,
    /// The first of the consecutive writes that have left this value.
    pub(crate) since: Point,
    pub(crate) site: Site,
    /// False if a replay that keeps the write's turn may know more about its value.
    pub(crate) is_final: bool,
    /// If the value is a collection, the order of the last hit that may have moved its elements.
    pub(crate) floor: u64,
    /// The last write that has changed the value as a whole, if that is certain.
    pub(crate) reshaped: Option<Point>,
    /// The writes of the fields, if a struct literal is assigned.
    pub(crate) parts: Vec<Arc<Write>>,
}

/// The write that may be the last one of a site. It `is_exact` unless it has written something around the site.
pub(crate) struct Candidate {
    pub(crate) write: Arc<Write>,
    pub(crate) is_exact: bool,
}

#[derive(Default)]
pub(crate) struct Ledger {
    memory: RangeMap<usize, Entry>,
    lives: BTreeMap<Life, Objects>,
}

#[derive(Clone)]
struct Entry(Arc<Write>);

impl PartialEq for Entry {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for Entry {}

/// What is known about the objects of one life.
#[derive(Default)]
struct Objects {
    /// For the path or the name of a type, the order of the last hit that may have put an object in another one's place.
    displaced: BTreeMap<&'static str, u64>,
    /// For the path of each type that a literal has built, its fields. They are `None` unless it can be found by name.
    literals: BTreeMap<&'static str, Option<BTreeMap<&'static str, Named>>>,
}

/// The writes of one field that are found by name.
#[derive(Default)]
struct Named {
    writes: Vec<Arc<Write>>,
    /// The number of all writes of the field.
    count: usize,
    /// The positions of those `writes` whose value a later write may also have left.
    ambiguous: Vec<usize>,
}

impl Write {
    pub(crate) fn new(point: Point, site: Site, is_final: bool) -> Self {
        Self { point, since: point, site, is_final, floor: point.order, reshaped: Some(point), parts: Vec::new() }
    }
}

impl Site {
    pub(crate) fn field_name(&self) -> Option<FieldName> {
        let (owner, field) = self.fields.last()?;
        let (owner, definition) = owner.definition?;
        Some(FieldName { owner, name: definition.mentions.iter().position(|name| name == field)? })
    }

    /// Returns the type of the outermost object that moves together with this place, unless that is a variable.
    fn object(&self) -> Option<&Type> {
        let itself = Some(&self.kind).filter(|kind| kind.definition.is_some());
        self.fields.first().map(|(owner, _)| owner).or(itself).filter(|_| !self.is_local).map(|it| &**it)
    }
}

impl Candidate {
    /// Returns the fields that lead from the written value to `site`, if the site's fields pass through that value.
    fn path_to<'s>(&self, site: &'s Site) -> Option<&'s [Field]> {
        let kind = &self.write.site.kind;
        let start = site.fields.iter().position(|(owner, _)| owner.definition.is_some() && owner.path == kind.path)?;
        Some(&site.fields[start..])
    }

    /// Compares what the write has left with the value at `site`.
    pub(crate) fn check(&self, site: &Site) -> Writer {
        let Write { point, since, site: written, is_final, .. } = &*self.write;
        let is_equal = match (written.text.whole().zip(site.text.whole()), site.fields.last()) {
            (None, _) => None,
            (Some((left, read)), _) if self.is_exact => Some(left == read),
            (Some((left, read)), Some((owner, field))) => Some(match self.path_to(site) {
                Some(path) => path.iter().try_fold(left, |text, (_, name)| Group::of(text)?.field(name)) == Some(read),
                None => has_field(left, owner.name, field, read),
            }),
            (Some(_), None) => Some(false),
        };
        match is_equal {
            Some(true) => Writer::Known { last: *point, since: *since },
            None if !is_final && site.text.whole().is_some() => Writer::Unchecked(*point),
            _ if site.is_local || written.is_local && written.fields.is_empty() => Writer::Variable(*point),
            Some(false) if self.is_exact && site.text.whole().is_some_and(|text| text.ends_with(['}', ']'])) => {
                Writer::Changed(*point)
            }
            _ => Writer::Unknown,
        }
    }
}

impl Ledger {
    /// Finds the write that may be the last one of `site`. A write before `floor` is at an outdated address.
    pub(crate) fn candidate(&self, site: &Site, thread: u32, floor: u64) -> Option<Candidate> {
        let writes = self.memory.overlapping(&site.bytes).map(|(_, entry)| &entry.0);
        let latest = writes.max_by_key(|write| write.point.order).filter(|write| {
            let is_own = !site.is_local || write.point.turn.thread == thread;
            is_own && write.point.order >= floor && self.is_in_place(write, site)
        });
        let Some(latest) = latest else { return self.by_name(site) };
        let contains =
            |write: &&Arc<Write>| write.site.bytes.start <= site.bytes.start && site.bytes.end <= write.site.bytes.end;
        let is_exact = |write: &Write| write.site.bytes == site.bytes && write.site.kind.path == site.kind.path;
        let part = latest.parts.iter().find(contains).filter(|_| !is_exact(latest));
        let write = part.or(Some(latest).filter(contains))?;
        Some(Candidate { is_exact: is_exact(write), write: Arc::clone(write) })
    }

    /// Returns true if the object that `write` has changed must still be the one at `site`.
    fn is_in_place(&self, write: &Write, site: &Site) -> bool {
        let displaced = self.lives.get(&site.life).map(|objects| &objects.displaced);
        let is_displaced = |key| displaced.and_then(|all| all.get(key)).is_some_and(|at| *at > write.point.order);
        // A variable stays where it is, even if a reference to it is read.
        let mut objects = [write.site.object(), site.object()].into_iter().flatten().filter(|_| !write.site.is_local);
        write.site.life == site.life && !objects.any(|object| is_displaced(object.path) || is_displaced(object.name))
    }

    /// Finds the last write of `site` by the names of its fields, which also works if its object has moved.
    pub(crate) fn by_name(&self, site: &Site) -> Option<Candidate> {
        let literals = &self.lives.get(&site.life)?.literals;
        site.fields.iter().rev().enumerate().find_map(|(outward, (owner, field))| {
            let named = literals.get(owner.path)?.as_ref()?.get(field)?;
            let is_exact = outward == 0;
            let is_meant = |(position, write): &(usize, &Arc<Write>)| {
                let is_equal = is_exact && write.site.text.equals(&site.text) == Some(true);
                named.count == 1 || is_equal && !named.ambiguous.contains(position)
            };
            let (_, write) = named.writes.iter().enumerate().find(is_meant)?;
            Some(Candidate { write: Arc::clone(write), is_exact })
        })
    }

    /// Returns the last write of `site` as a whole, if only some of its bytes have been written since.
    pub(crate) fn last_whole_write(&self, site: &Site) -> Option<Point> {
        let is_whole = |write: &&Arc<Write>| write.site.bytes == site.bytes && write.site.kind.path == site.kind.path;
        let write = self.memory.overlapping(&site.bytes).map(|(_, entry)| &entry.0).find(is_whole)?;
        (!site.is_local && self.is_in_place(write, site)).then_some(write.point)
    }

    /// Returns true if any write after the hit with this `order` has changed a part of `site`.
    pub(crate) fn is_written_after(&self, site: &Site, order: u64) -> bool {
        self.memory.overlapping(&site.bytes).any(|(_, entry)| entry.0.point.order > order)
    }

    pub(crate) fn add(&mut self, write: Write) {
        let write = Arc::new(write);
        self.add_by_name(&write);
        if !write.site.bytes.is_empty() {
            self.memory.insert(write.site.bytes.clone(), Entry(write));
        }
    }

    /// Notes a struct literal of the type `owner`. It `stays` if it is assigned, so that its address is known.
    pub(crate) fn add_literal(&mut self, life: Life, owner: &Type, order: u64, stays: bool) {
        let objects = self.objects(life);
        if !stays {
            objects.displaced.insert(owner.path, order);
        }
        let has_other_source = ["Deserialize", "Decode", "Default"].iter().any(|name| owner.derives(name));
        let is_named = owner.definition.is_some() && !has_other_source && !stays;
        objects.literals.entry(owner.path).and_modify(|it| *it = None).or_insert_with(|| is_named.then(BTreeMap::new));
    }

    /// Returns true if the fields of the type `owner` are found by their names.
    pub(crate) fn is_found_by_name(&mut self, life: Life, owner: &Type) -> bool {
        matches!(self.objects(life).literals.get(owner.path), Some(Some(_)))
    }

    pub(crate) fn add_by_name(&mut self, write: &Arc<Write>) {
        let Some((owner, field)) = write.site.fields.last() else { return };
        let Some(Some(fields)) = self.objects(write.site.life).literals.get_mut(owner.path) else { return };
        let named = fields.entry(field).or_default();
        if !owner.derives("Clone") {
            *named = Named::default();
        }
        named.count += 1;
        let mut is_new = true;
        for (position, earlier) in named.writes.iter().enumerate() {
            if earlier.site.text.equals(&write.site.text) != Some(false) {
                is_new = false;
                named.ambiguous.extend(Some(position).filter(|it| !named.ambiguous.contains(it)));
            }
        }
        if is_new && named.writes.len() + 1 == named.count && named.count <= NAMED_WRITES_MAX {
            named.writes.push(Arc::clone(write));
        }
    }

    /// Notes that the objects in the value at `site` may have moved.
    pub(crate) fn displace_contents(&mut self, site: &Site, order: u64) {
        if !site.kind.contents.is_empty() {
            self.objects(site.life).displaced.extend(site.kind.contents.iter().map(|name| (*name, order)));
        }
    }

    /// Forgets the writes to a variable that no longer exists.
    pub(crate) fn release(&mut self, bytes: Range<usize>) {
        if !bytes.is_empty() {
            self.memory.remove(bytes);
        }
    }

    fn objects(&mut self, life: Life) -> &mut Objects {
        if !self.lives.contains_key(&life) {
            // The test may still call the previous incarnation.
            let is_over = |other: &Life| match other.copy {
                copy if copy == life.copy => other.node == life.node && other.incarnation + 1 < life.incarnation,
                copy => copy != 0,
            };
            self.lives.retain(|other, _| !is_over(other));
        }
        self.lives.entry(life).or_default()
    }
}
