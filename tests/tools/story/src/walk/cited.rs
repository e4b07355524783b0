//! Shows the calls and the narrated events that a lab's check cites, and what became of each call's requests.

use raft_interface::RoleName;

use super::Walk;
use super::Weight::{self, Cited, Context, Evidence, Path};
use crate::events::What::{Crash, Loss, Role};
use crate::events::descriptions::seconds;
use crate::events::sentences::{entry, quote, says};
use crate::events::{Body, Ending, Event, LossCause, Message};
use crate::facts::{ClientCall, Request};

impl<'a> Walk<'a> {
    pub(crate) fn show_cited(&mut self) {
        let run = self.run;
        let calls = run.cited_calls();
        let values = Vec::from_iter(calls.iter().filter_map(|call| outcome(call.result?.1)));
        for call in &calls {
            let own = call.result.and_then(|(_, ending)| outcome(ending));
            self.show_call(call, values.iter().find(|other| Some(*other) != own.as_ref()).map(String::as_str));
        }
        run.cited().filter(|event| event.narration().is_some()).for_each(|event| self.show(Cited, event));
    }

    /// Adds a call and its notable requests to the story. A long result is shortened to where it differs from `other`.
    pub(crate) fn show_call(&mut self, call: &ClientCall<'a>, other: Option<&str>) {
        let ClientCall { invoke, client, what, .. } = *call;
        let mut notable = self.notable_requests(call);
        // If the call's result does not come from the attempt that was executed first, the story needs that attempt.
        let answered = call.answered(self.trace).map(|arrival| arrival.number);
        let executed = self.run.first_executed(call).filter(|it| answered.is_some_and(|own| own != it.number));
        match call.result.filter(|(result, _)| result.number < self.run.end.number) {
            Some((result, ending)) => {
                let mut text = format!("C{client}'s {}, called at {}, returns", quote(what, None), seconds(invoke.at));
                text.extend(outcome(ending).map(|value| format!(" {}", quote(&value, other))));
                // An uneventful call needs only one line. After a retry, a clerk's result may differ from the reply.
                let may_differ = matches!(ending, Ending::Reply(_)) && call.requests.len() > 1;
                if let [Request { arrivals, is_answered: true, .. }] = notable[..]
                    && !may_differ
                    && let [arrival] = arrivals[..]
                    && let Some(own) = arrival.entry().filter(|_| !self.run.is_replaced(arrival))
                {
                    text += &format!("; {} appended its last request as {}", self.trace.actor(arrival), entry(own));
                    notable.clear();
                }
                self.tell(Cited, result, text);
            }
            None => self.show(Cited, invoke),
        }
        let messages = Vec::from_iter(notable.iter().map(|request| request.message));
        for request in notable {
            let other = messages.iter().rfind(|other| other.body != request.message.body);
            self.show_request(request.send, other.copied());
        }
        if let Some(arrival) = executed {
            self.keep_arrival(arrival);
        }
    }

    /// Returns the requests worth showing: the first and last earlier attempt that may have had an effect, and the
    /// call's last request.
    fn notable_requests<'c>(&self, call: &'c ClientCall<'a>) -> Vec<&'c Request<'a>> {
        let Some(last) = call.last_request() else { return Vec::new() };
        let is_notable = |request: &&Request<'a>| {
            if self.run.group_with(request.message.to).is_some_and(|group| group.is_raft) {
                return request.arrivals.iter().any(|arrival| arrival.entry().is_some());
            }
            let is_retried = request.digest.is_some() && request.digest == last.digest;
            request.arrivals.len() > 1 || !request.is_answered && (is_retried || !request.arrivals.is_empty())
        };
        let earlier = call.requests.iter().filter(|request| request.send.number != last.send.number);
        let mut earlier = earlier.filter(|request| request.message.method == last.message.method).filter(is_notable);
        let mut notable = Vec::from_iter(earlier.next().into_iter().chain(earlier.next_back()));
        if !notable.is_empty() || call.result.is_none() || is_notable(&last) {
            notable.push(last);
        }
        notable
    }

    /// Adds the request that arrives in `arrival`, and keeps its line if the story must omit other requests.
    pub(super) fn keep_request_of(&mut self, arrival: Event<'a>) -> Option<()> {
        let send = self.trace.sending_of(arrival.arrived()?)?;
        self.show_request(send, None);
        self.show(Path, send);
        Some(())
    }

    /// Like [`keep_request_of`](Self::keep_request_of). If `arrival` delivers a duplicate, also keeps a line for it.
    fn keep_arrival(&mut self, arrival: Event<'a>) -> Option<()> {
        let request = arrival.arrived()?;
        let send = self.trace.sending_of(request)?;
        if !self.has_line(send) {
            self.show_request(send, None);
        }
        self.show(Path, send);
        if self.trace.arrivals_of(request.call).next()?.number != arrival.number {
            self.show_duplicate(Path, arrival, send);
        }
        Some(())
    }

    /// Adds lines for a request and its first duplicate. A long request is shortened to where it differs from `other`.
    fn show_request(&mut self, send: Event<'a>, other: Option<Message<'a>>) -> Option<()> {
        let request = send.sent_request()?;
        let arrivals = Vec::from_iter(self.trace.arrivals_of(request.call));
        let [client, server] = [request.from, request.to].map(|node| self.trace.name(node));
        let mut text = format!("{client} sends {} to {server}", says(request, other));
        match arrivals.first() {
            Some(arrival) => text += &self.handling(arrival, send),
            None if self.trace.of_call(request.call).any(is!(Loss { .. })) => text += ", but the request is lost",
            None => {}
        }
        let has_effect =
            arrivals.iter().any(|arrival| arrival.entry().is_some() || self.trace.reply_to(arrival).is_some());
        self.tell(if has_effect { Evidence } else { Context }, send, text);

        self.show_duplicate(Evidence, arrivals.get(1)?, send);
        Some(())
    }

    /// Adds a line for `copy`, the arrival of a duplicate of the request that `send` sends.
    fn show_duplicate(&mut self, weight: Weight, copy: Event<'a>, send: Event<'a>) {
        let [client, server] = [send, copy].map(|event| self.trace.actor(event));
        let text = format!("A duplicate of the request that {client} sent at {} reaches {server}", seconds(send.at));
        self.tell(weight, copy, text + &self.handling(copy, copy));
    }

    /// Describes how a server handled the request in `arrival`, as a clause to append to the line of the event `told`.
    fn handling(&self, arrival: Event<'a>, told: Event<'a>) -> String {
        let when = |event: Event<'_>| match seconds(event.at) {
            time if time == seconds(told.at) => String::new(),
            time => format!(" at {time}"),
        };
        let reply = self.trace.reply_to(arrival);
        let mut open =
            self.trace.on_node_after(arrival).take_while(|event| reply.is_none_or(|it| event.number < it.number));
        let fate = if self.run.is_replaced(arrival) { " (another entry takes that index)" } else { "" };
        let mut deeds = Vec::from_iter(arrival.entry().map(|own| format!("appends it as {}{fate}", entry(own))));
        match (reply, open.clone().find(is!(Crash))) {
            (Some(reply), _) => {
                let contents = reply.sent().filter(|it| matches!(it.body, Body::Other(Some(_))));
                let contents = contents.map_or(String::new(), |it| format!(" {}", says(it, None)));
                deeds.push(format!("answers{contents}{}", when(reply)));
            }
            (None, Some(crash)) => deeds.push(format!("crashes{} before it answers", when(crash))),
            (None, None) if self.trace.is_complete() => {
                let deposed = open.find(is!(Role { before: RoleName::Leader, .. })).filter(|_| !deeds.is_empty());
                deeds.extend(deposed.map(|event| format!("loses its leadership{}", when(event))));
                deeds.push("has not answered".to_owned());
            }
            (None, None) => {}
        }
        let loss = reply.and_then(|reply| self.run.loss_of(reply)).map_or("", |why| match why {
            LossCause::Unawaited => "; no thread is waiting for that reply",
            _ => "; the reply is lost",
        });
        if deeds.is_empty() { String::new() } else { format!(", which {}{loss}", deeds.join(" and ")) }
    }
}

/// Formats a call's result for a story, or returns `None` if the call returned no value.
fn outcome(ending: Ending<'_>) -> Option<String> {
    match ending {
        Ending::Done | Ending::Reply("") => None,
        Ending::Value(value) => Some(format!("{value:?}")),
        Ending::Unusual(text) | Ending::Reply(text) => Some(text.to_owned()),
    }
}
