//! Writes the code with which a probe reads variables, fields and elements, and tracks the variables that are in scope.
//!
//! A probe must borrow no more than the code beside it. Otherwise it would not compile, or would make a closure capture
//! more. It therefore learns the type that owns a field from unreachable code, which the compiler does not check for
//! borrows, and it does not ask for that type if the variable is captured.

use probed::protocol::{Part, Place};
use syn::visit::{self, Visit};
use syn::{Expr, ExprStruct, Member, Pat, PatIdent, PatStruct};

use super::{Code, Inserter, PROBES, Scope, variables};
use crate::probe::{Index, Named, Showing};

/// A variable that is in scope.
pub(super) struct Variable {
    name: String,
    /// The probe that begins the function or closure which binds it.
    callable: Index,
    /// If a struct pattern has bound it and it is not `mut`, the code for the struct's name, and the field. Whatever
    /// changes through such a variable belongs to that field.
    field: Option<(String, String)>,
}

/// The values of a probe, with the code that reads them.
#[derive(Clone, Default)]
pub(super) struct Reading {
    pub(super) values: Vec<Named>,
    /// The expressions that name the owners of the values' fields.
    owners: Vec<String>,
    /// The statements that pass the values to a printer.
    prints: String,
}

/// The part of a place after its last index or dereference.
#[derive(Default)]
struct Path {
    place: Place,
    owners: Vec<String>,
    is_captured: bool,
    /// The position of the variable that the part consists of, apart from a dereference.
    variable: Option<usize>,
}

impl Reading {
    /// Reads the variable `name`, whose value `source` has computed.
    pub(super) fn of_variable(name: &str, source: &Code) -> Self {
        let value = Named { label: name.to_owned(), codes: vec![source.bytes.clone()], ..Named::default() };
        Self { values: vec![value], owners: Vec::new(), prints: print(name) }
    }

    /// Returns the arguments of a probe that follow its number.
    pub(super) fn arguments(&self) -> String {
        format!("{}, &|__printer| {{ {}}}", self.owners(), self.prints)
    }

    pub(super) fn owners(&self) -> String {
        format!("&[{}]", self.owners.join(", "))
    }

    pub(super) fn append(&mut self, other: Self) {
        self.values.extend(other.values);
        self.owners.extend(other.owners);
        self.prints += &other.prints;
    }

    /// Returns the place itself, which follows its collections.
    pub(super) fn target(&mut self) -> &mut Named {
        self.values.last_mut().expect("a place has a value")
    }
}

/// Returns the text of a closure that passes each of `places` to a printer.
pub(super) fn reader_of(places: &[&str]) -> String {
    format!("&|__printer| {{ {}}}", String::from_iter(places.iter().map(|place| print(place))))
}

/// Returns the text of a closure that passes its first argument to a printer.
pub(super) fn printing_closure() -> String {
    format!("|__place, __printer| {{ {}}}", print("*__place"))
}

fn print(place: &str) -> String {
    format!("{PROBES}::value(&{place}).print(__printer); ")
}

pub(crate) fn name_of(member: &Member) -> String {
    match member {
        Member::Named(name) => name.to_string(),
        Member::Unnamed(position) => position.index.to_string(),
    }
}

impl Inserter<'_> {
    /// Brings the variables of `patterns` into scope, and reads those that are not named as unused. `source` has their value.
    pub(super) fn bind<'p>(&mut self, patterns: impl IntoIterator<Item = &'p Pat>, source: &Code) -> Reading {
        let mut bindings = Bindings { callable: self.scope().callable, variables: Vec::new() };
        patterns.into_iter().for_each(|pattern| bindings.visit_pat(pattern));
        let mut reading = Reading::default();
        for variable in bindings.variables.iter().filter(|variable| !variable.name.starts_with('_')) {
            reading.append(Reading::of_variable(&variable.name, source));
        }
        self.variables.extend(bindings.variables);
        reading
    }

    /// Reads the inputs of `expression`. A `pattern` that takes it apart reads only some of it.
    pub(super) fn inputs(&self, expression: &Expr, pattern: Option<&Pat>) -> Reading {
        let (scrutinee, patterns) = match (expression, pattern) {
            (Expr::Match(choice), _) => (&*choice.expr, Vec::from_iter(choice.arms.iter().map(|arm| &arm.pat))),
            (Expr::If(syn::ExprIf { cond, .. }), _) if matches!(variables::first_operand(cond), Expr::Let(_)) => {
                return self.inputs(variables::first_operand(cond), None);
            }
            (Expr::Binary(_), _) if matches!(variables::first_operand(expression), Expr::Let(_)) => {
                return self.inputs(variables::first_operand(expression), None);
            }
            (Expr::Let(binding), _) => (&*binding.expr, vec![&*binding.pat]),
            (_, pattern) => (expression, Vec::from_iter(pattern)),
        };
        let is_partial = |it: &&Pat| match it {
            Pat::Struct(_) | Pat::Tuple(_) | Pat::Slice(_) => true,
            Pat::Wild(_) | Pat::TupleStruct(_) => patterns.len() == 1 && !matches!(expression, Expr::Let(_)),
            _ => false,
        };
        let mut reading = Reading::default();
        for (input, showing) in variables::inputs(expression) {
            let mut own = self.place(input, false);
            if std::ptr::eq(input, scrutinee) {
                match pattern {
                    Some(Pat::Struct(fields))
                        if std::ptr::eq(input, expression) && !variables::may_be_variant(fields) =>
                    {
                        reading.append(self.fields_in_pattern(input, fields));
                        continue;
                    }
                    _ if own.target().is_captured && patterns.iter().any(is_partial) => continue,
                    _ => {}
                }
            }
            let Named { label, codes, .. } = own.target().clone();
            match reading.values.iter_mut().find(|it| it.label == label && it.place.part == Part::Whole) {
                Some(known) => {
                    known.codes.extend(codes);
                    known.showing = known.showing.max(showing);
                }
                None => {
                    own.target().showing = showing;
                    reading.append(own);
                }
            }
        }
        reading
    }

    /// Reads the fields of `place` that `pattern` binds.
    fn fields_in_pattern(&self, place: &Expr, pattern: &PatStruct) -> Reading {
        let code = Code::of(place);
        let mut all = Reading::default();
        for field in pattern.fields.iter().filter(|it| it.attrs.is_empty() && matches!(*it.pat, Pat::Ident(_))) {
            let name = name_of(&field.member);
            let mut reading = Reading::default();
            let mut path = self.path(place, &mut reading);
            self.add_field(&mut path, place, &name);
            let base = self.one_line(&code);
            let label = if base.starts_with('*') { format!("({base}).{name}") } else { format!("{base}.{name}") };
            self.add_path(&mut reading, path, label, &code, false);
            reading.target().showing = Showing::Never;
            all.append(reading);
        }
        all
    }

    /// Reads `place`, which can be read again, after the collections that contain it. If it `is_changed` by a method and
    /// is a reference, this reads what it points to.
    pub(super) fn place(&self, place: &Expr, is_changed: bool) -> Reading {
        let mut reading = Reading::default();
        let path = self.path(place, &mut reading);
        let code = Code::of(place);
        self.add_path(&mut reading, path, self.one_line(&code), &code, is_changed);
        reading
    }

    /// Describes a place that cannot be read again, so that the probe has to get a reference to it.
    pub(super) fn passing(&self, place: &Expr, code: &Code) -> Reading {
        let Path { place: described, owners, .. } = self.path(place, &mut Reading::default());
        let value = Named {
            label: self.one_line(&Code::of(place)),
            place: Place { is_in_element: false, is_indirect: true, ..described },
            codes: vec![code.bytes.clone()],
            ..Named::default()
        };
        Reading { values: vec![value], owners, prints: String::new() }
    }

    /// Reads the fields that `literal` names from the value `built`. They are a `part` of that value if it is assigned.
    pub(super) fn literal_fields(&self, literal: &ExprStruct, built: &str, part: Part) -> Reading {
        let owner = format!("{PROBES}::type_of(Some(&{built}))");
        let mut reading = Reading::default();
        let mut pattern = String::new();
        let mut prints = String::new();
        for (position, field) in literal.fields.iter().filter(|field| field.attrs.is_empty()).enumerate() {
            let code = Code::of(&field.expr);
            let label = name_of(&field.member);
            pattern += &format!("{label}: __{position}, ");
            prints += &print(&format!("*__{position}"));
            let is_obvious = matches!(field.expr, Expr::Lit(_)) || code.first_line == Code::of(literal).first_line;
            reading.values.push(Named {
                place: Place { fields: vec![label.clone()], is_indirect: true, is_in_element: false, part },
                label,
                codes: vec![code.bytes],
                line: Some(Code::of(field).first_line),
                showing: if is_obvious { Showing::Never } else { Showing::AsUsual },
                is_captured: false,
            });
            if part == Part::OfLiteral {
                reading.owners.push(unreachable_type_of(built));
            }
        }
        if part == Part::Whole {
            reading.owners.push(owner);
        }
        let path = self.one_line(&Code::of(&literal.path));
        reading.prints = format!("if let {path} {{ {pattern}.. }} = &{built} {{ {prints}}} ");
        reading
    }

    /// Describes the last part of `place`, and adds the collections before that part to `reading`.
    fn path(&self, place: &Expr, reading: &mut Reading) -> Path {
        let indirect = Place { is_indirect: true, ..Place::default() };
        match place {
            Expr::Paren(inner) => self.path(&inner.expr, reading),
            Expr::Field(field) => {
                let mut path = self.path(&field.base, reading);
                self.add_field(&mut path, &field.base, &name_of(&field.member));
                path
            }
            Expr::Index(element) => {
                let collection = self.path(&element.expr, reading);
                let is_captured = collection.is_captured;
                let code = Code::of(&element.expr);
                self.add_path(reading, collection, self.one_line(&code), &code, true);
                reading.target().place.part = Part::Collection;
                reading.target().showing = Showing::Never;
                // A closure captures the whole collection anyway.
                Path { place: Place { is_in_element: true, ..indirect }, is_captured, ..Path::default() }
            }
            Expr::Unary(unary) => {
                let Path { place, is_captured, variable, .. } = self.path(&unary.expr, reading);
                Path {
                    place: Place { is_in_element: place.is_in_element, ..indirect },
                    is_captured,
                    variable,
                    owners: Vec::new(),
                }
            }
            Expr::Path(path) => {
                let variable = self.variables.iter().rposition(|it| path.path.is_ident(&it.name));
                let Scope { function, callable, .. } = self.scope();
                let is_captured = variable.map_or(function, |it| self.variables[it].callable) != callable;
                Path {
                    place: Place { is_indirect: is_captured, ..Place::default() },
                    is_captured,
                    variable,
                    owners: Vec::new(),
                }
            }
            _ => {
                Path { place: indirect, is_captured: self.scope().callable != self.scope().function, ..Path::default() }
            }
        }
    }

    fn add_field(&self, path: &mut Path, base: &Expr, field: &str) {
        let text = self.one_line(&Code::of(base));
        path.owners.push(match base {
            _ if text == "self" => "::std::any::type_name::<&Self>()".to_owned(),
            _ if path.is_captured && !path.place.is_in_element && variables::can_be_read_again(base) => {
                "\"&\"".to_owned()
            }
            _ => unreachable_type_of(&text),
        });
        path.place.fields.push(field.to_owned());
        path.variable = None;
    }

    fn add_path(&self, reading: &mut Reading, mut path: Path, label: String, code: &Code, is_changed: bool) {
        let is_through_variable = path.variable.is_some() && (is_changed || label.starts_with('*'));
        if is_through_variable {
            path.place.is_indirect = true;
            if let Some((owner, field)) = path.variable.and_then(|it| self.variables[it].field.clone()) {
                path.owners.push(owner);
                path.place.fields.push(field);
            }
        }
        let referent = if is_through_variable && is_changed { ".referent()" } else { "" };
        reading.prints += &format!("{PROBES}::value(&{label}){referent}.print(__printer); ");
        reading.owners.extend(path.owners);
        let codes = vec![code.bytes.clone()];
        reading.values.push(Named {
            label,
            place: path.place,
            codes,
            is_captured: path.is_captured,
            ..Named::default()
        });
    }
}

fn unreachable_type_of(place: &str) -> String {
    format!("{PROBES}::type_of(if true {{ None }} else {{ Some((loop {{}}, &{place}).1) }})")
}

struct Bindings {
    callable: Index,
    variables: Vec<Variable>,
}

impl Visit<'_> for Bindings {
    fn visit_pat_ident(&mut self, pattern: &PatIdent) {
        let name = pattern.ident.to_string();
        // A name in upper case is a constant or a variant.
        if !name.starts_with(char::is_uppercase) && self.variables.iter().all(|known| known.name != name) {
            self.variables.push(Variable { name, callable: self.callable, field: None });
        }
        visit::visit_pat_ident(self, pattern);
    }

    fn visit_pat_struct(&mut self, pattern: &PatStruct) {
        visit::visit_pat_struct(self, pattern);
        let mut names = pattern.path.segments.iter().map(|segment| segment.ident.to_string());
        let owner = match names.find(|name| name.starts_with(char::is_uppercase)).unwrap_or_default() {
            name if name == "Self" => "::std::any::type_name::<&Self>()".to_owned(),
            name => format!("\"&{name}\""),
        };
        for field in &pattern.fields {
            if let Pat::Ident(binding) = &*field.pat
                && (binding.mutability.is_none() || binding.by_ref.is_some())
                && let Some(variable) = self.variables.iter_mut().find(|it| binding.ident == it.name)
            {
                variable.field = Some((owner.clone(), name_of(&field.member)));
            }
        }
    }

    fn visit_expr(&mut self, _guard: &Expr) {}
}
