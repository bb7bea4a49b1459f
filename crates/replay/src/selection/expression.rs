//! Expressions in CEL over one message.
//!
//! Guarantees: an expression that compiles is small. It has at most 1 KiB of text, no nested loops, no body inside a
//! loop, and regular expressions only as constants and never over bodies. Its work on each message is bounded before
//! evaluation ([`cost`]): if the bound is too high, the expression fails on that message. A message on which it fails
//! does not match.
//!
//! Left out: stopping an evaluation half-way. The interpreter has no step counter and no cancellation hook, and a
//! thread can't be ended from outside: after a deadline it would keep running.

mod body_functions;
mod body_variable;
mod byte_functions;
mod check;
mod convert;
mod cost;

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use cel::extractors::This;
use cel::{Context, Env, ExecutionError, Program, Value as Cel};
use check::{ExpressionPosition, ExpressionProblem};
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::body_fields::{FieldType, pointer_names};
use redrive_dead_letter::payload::Payload;

/// The longest expression, in bytes.
pub const MAX_BYTES: usize = 1_024;

/// A compiled expression.
#[derive(Debug)]
pub struct Expression {
    program: Program,
    env: SharedEnvironment,
    uses: check::UsedFields,
    /// The length of its text, in bytes.
    length: u64,
}

/// The variables that an expression reads. An evaluation provides no others.
#[derive(Clone, Copy, Debug)]
pub struct ExpressionVariables {
    pub headers: bool,
    pub properties: bool,
    /// Includes the key of a record, which is hidden with its body.
    pub body: bool,
}

/// Wraps the environment, which does not implement `Debug`.
struct SharedEnvironment(Arc<Env>);

impl std::fmt::Debug for SharedEnvironment {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("the standard environment")
    }
}

/// Why an expression can't be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExpressionError {
    /// What is wrong, and what to write instead.
    pub message: String,
    /// The line, counted from 1.
    pub line: usize,
    /// The column in characters, counted from 1.
    pub column: usize,
    /// The text of that line.
    pub text: String,
}

impl std::fmt::Display for ExpressionError {
    /// The message, the position, and the line with a caret below it.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { message, line, column, text } = self;
        write!(f, "{message} (line {line}, column {column})\n  {text}\n  {:>column$}", "^")
    }
}

impl std::error::Error for ExpressionError {}

impl Expression {
    /// Compiles an expression; `allow_body` is whether it may read bodies.
    ///
    /// # Errors
    /// [`ExpressionError`] with the position of the first problem.
    pub fn new(source: &str, allow_body: bool) -> Result<Self, ExpressionError> {
        if source.len() > MAX_BYTES {
            let message = format!(
                "the expression has {} bytes: at most {MAX_BYTES} are allowed, so shorten it",
                source.len()
            );
            return Err(error_at(source, ExpressionPosition { line: 1, column: 1 }, message));
        }
        let mut env = Env::stdlib().with_optional_support(false);
        byte_functions::add_to(&mut env).expect("the library has these functions only for strings");
        let program = env.compile(source).map_err(|errors| syntax(source, &errors))?;
        let uses = check::check(&program, allow_body)
            .map_err(|ExpressionProblem { place, message }| error_at(source, place, message))?;
        Ok(Self { program, env: SharedEnvironment(Arc::new(env)), uses, length: source.len() as u64 })
    }

    pub fn variables(&self) -> ExpressionVariables {
        ExpressionVariables {
            headers: self.uses.headers,
            properties: self.uses.properties,
            body: self.uses.bodies > 0 || self.uses.record_key,
        }
    }

    /// Whether `bodyType` can give this string.
    pub fn is_type_name(text: &str) -> bool {
        FieldType::ALL.iter().any(|kind| kind.name() == text)
    }

    /// Whether it is true for a message.
    ///
    /// # Errors
    /// Why it fails on this message, and what to write instead. The text has no content of the message.
    pub fn evaluate(&self, message: &Message) -> Result<bool, String> {
        self.evaluate_with(message, FrameworkTable::BUILT_IN)
    }

    /// The constant paths that it reads in a body.
    pub(crate) fn body_paths(&self) -> BTreeSet<Vec<String>> {
        let pointers = self.uses.pointers.iter().map(|pointer| pointer_names(pointer).collect());
        pointers
            .chain(self.uses.body_paths.iter().cloned())
            .filter(|path: &Vec<String>| !path.is_empty())
            .collect()
    }

    pub(crate) fn evaluate_with(
        &self,
        message: &Message,
        frameworks: &FrameworkTable,
    ) -> Result<bool, String> {
        let variables = self.variables();
        let payload = LazyCell::new(|| Payload::open(message, frameworks));
        let body = self
            .uses
            .body_variable
            .then(|| body_variable::read(message, &payload, &self.uses))
            .transpose()?;
        let of_functions = if self.uses.pointers.is_empty() {
            0
        } else {
            payload.content().map_or(0, |content| content.bytes.len())
        };
        if cost::steps(
            &self.uses,
            self.length,
            message,
            body.as_ref().map_or(of_functions, |body| body.len()),
        ) > cost::MAX_STEPS
        {
            return Err(
                "it could read more than 1 GiB of this message: use fewer loops, or name the body less often"
                    .to_owned(),
            );
        }
        let mut context = Context::with_env(Arc::clone(&self.env.0));
        if variables.headers {
            context.add_variable_from_value("headers", convert::headers(message));
        }
        if variables.properties {
            context.add_variable_from_value("properties", convert::properties(message));
        }
        if self.uses.record_key {
            let key = convert::record_key(message).ok_or("only Kafka's records have a recordKey")?;
            context.add_variable_from_value(check::RECORD_KEY, key);
        }
        if !self.uses.pointers.is_empty() {
            body_functions::add_to(&mut context, &payload, &self.uses.pointers)?;
        }
        if let Some(body) = body {
            context.add_variable_from_value("body", convert::body(body, self.uses.body_form)?);
        }
        if !self.uses.patterns.is_empty() {
            // The library's own function would compile the pattern at each call.
            let patterns = Arc::clone(&self.uses.patterns);
            let matches = move |This(text): This<Arc<String>>, pattern: Arc<String>| {
                patterns.iter().any(|regex| regex.as_str() == *pattern && regex.is_match(&text))
            };
            context.add_function("matches", matches).map_err(|error| error.to_string())?;
        }
        match self.program.execute(&context) {
            Ok(Cel::Bool(result)) => Ok(result),
            Ok(other) => Err(format!("it gives a value of type {}: compare that value", other.type_of())),
            Err(error) => Err(self.describe(&error)),
        }
    }

    /// The interpreter's own messages print values, which must not reach a status.
    fn describe(&self, error: &ExecutionError) -> String {
        let convert = "convert the value with string(), int() or double()";
        match error {
            ExecutionError::NoSuchKey(key) if self.program.source_info().source.contains(key.as_str()) => {
                format!("no such key: {key:?}: test for it first, with has() or the operator in")
            }
            ExecutionError::NoSuchKey(_) => "no such key: test for it first, with the operator in".to_owned(),
            ExecutionError::NoSuchOverload(_) | ExecutionError::UnexpectedType { .. } => {
                format!("{error}: {convert}")
            }
            ExecutionError::ValuesNotComparable(left, right)
            | ExecutionError::UnsupportedBinaryOperator(_, left, right) => {
                format!(
                    "an operator does not accept the types {} and {}: {convert}",
                    left.type_of(),
                    right.type_of()
                )
            }
            ExecutionError::FunctionError { function, .. } => {
                format!("the function {function} does not accept a value")
            }
            ExecutionError::IndexOutOfBounds(_) => "an index is out of bounds: test size() first".to_owned(),
            ExecutionError::DivisionByZero(_) | ExecutionError::RemainderByZero(_) => {
                "division by zero".to_owned()
            }
            ExecutionError::Overflow(operator, ..) => format!("the operator {operator} overflows"),
            _ => format!("an operation does not accept the type of a value: {convert}"),
        }
    }
}

/// The first error of the parser; the others mostly follow from it.
fn syntax(source: &str, errors: &cel::ParseErrors) -> ExpressionError {
    let Some(first) = errors.errors.first() else {
        return error_at(
            source,
            ExpressionPosition { line: 1, column: 1 },
            "the expression can't be read".to_owned(),
        );
    };
    let number = |number: isize| usize::try_from(number).unwrap_or(1).max(1);
    let place = ExpressionPosition { line: number(first.pos.0), column: number(first.pos.1) };
    // The parser lists all tokens that it expected; keep only the one that it found.
    let words = first.msg.lines().next().unwrap_or_default();
    let words = words.split(" expecting ").next().unwrap_or_default();
    error_at(source, place, format!("the expression is not valid CEL: {words}"))
}

fn error_at(source: &str, place: ExpressionPosition, message: String) -> ExpressionError {
    let text = source.lines().nth(place.line - 1).unwrap_or_default().to_owned();
    ExpressionError { message, line: place.line, column: place.column, text }
}

#[cfg(test)]
mod tests;
