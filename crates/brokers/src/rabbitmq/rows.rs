//! Splits a JSON list of objects into its rows while it arrives.
//!
//! A vhost with a thousand pipelines has 45,000 bindings; this way neither the whole body nor its parsed form is ever
//! in memory, and no thread is blocked.

/// The longest row that is accepted, in bytes: a queue with large arguments
/// has a few thousand.
const MAX_ROW: usize = 1 << 20;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum SplitterState {
    /// Before `[`.
    #[default]
    Start,
    /// Where a row may begin.
    Row,
    /// Inside a row.
    Inside,
    /// After a row: a comma or the end.
    After,
    /// After `]`.
    End,
}

/// Finds rows; the caller decodes them.
#[derive(Debug, Default)]
pub(crate) struct RowSplitter {
    state: SplitterState,
    depth: usize,
    in_string: bool,
    escaped: bool,
    /// The beginning of a row whose end has not arrived yet.
    partial: Vec<u8>,
}

impl RowSplitter {
    /// Parses the next chunk, and passes each completed row to `each`.
    ///
    /// # Errors
    /// `()` if this is not a list of objects, a row is too long, or `each` fails.
    pub(crate) fn feed(
        &mut self,
        chunk: &[u8],
        mut each: impl FnMut(&[u8]) -> Result<(), ()>,
    ) -> Result<(), ()> {
        let mut start = 0;
        for (index, byte) in chunk.iter().copied().enumerate() {
            if self.state == SplitterState::Inside {
                if self.ends_row(byte) {
                    let row = &chunk[start..=index];
                    if self.partial.is_empty() {
                        each(row)?;
                    } else {
                        self.partial.extend_from_slice(row);
                        each(&self.partial)?;
                        self.partial.clear();
                    }
                    self.state = SplitterState::After;
                }
            } else if self.between(byte)? {
                start = index;
            }
        }
        if self.state == SplitterState::Inside {
            self.partial.extend_from_slice(&chunk[start..]);
            if self.partial.len() > MAX_ROW {
                return Err(());
            }
        }
        Ok(())
    }

    /// Whether the closing `]` has arrived.
    pub(crate) fn is_complete(&self) -> bool {
        self.state == SplitterState::End
    }

    /// Handles a byte between rows. Returns whether it begins a row.
    fn between(&mut self, byte: u8) -> Result<bool, ()> {
        self.state = match (self.state, byte) {
            (state, b' ' | b'\t' | b'\r' | b'\n') => state,
            (SplitterState::Start, b'[') | (SplitterState::After, b',') => SplitterState::Row,
            (SplitterState::Row | SplitterState::After, b']') => SplitterState::End,
            (SplitterState::Row, b'{') => {
                self.depth = 1;
                SplitterState::Inside
            }
            _ => return Err(()),
        };
        Ok(self.state == SplitterState::Inside)
    }

    /// Handles a byte inside a row. Returns whether it ends the row.
    fn ends_row(&mut self, byte: u8) -> bool {
        if self.in_string {
            match byte {
                _ if self.escaped => self.escaped = false,
                b'\\' => self.escaped = true,
                b'"' => self.in_string = false,
                _ => {}
            }
            return false;
        }
        match byte {
            b'"' => self.in_string = true,
            b'{' | b'[' => self.depth += 1,
            b'}' | b']' => self.depth -= 1,
            _ => {}
        }
        self.depth == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn split(text: &str, size: usize) -> Result<(Vec<String>, bool), ()> {
        let mut splitter = RowSplitter::default();
        let mut rows = Vec::new();
        for chunk in text.as_bytes().chunks(size) {
            splitter.feed(chunk, |row| {
                rows.push(String::from_utf8(row.to_vec()).unwrap());
                Ok(())
            })?;
        }
        Ok((rows, splitter.is_complete()))
    }

    #[test]
    fn rows_are_split_the_same_for_every_chunk_size() {
        let rows = [r#"{"a":"}],\"{"}"#, r#"{"b":[{},[{"c":"\\"}]]}"#, "{}", r#"{"é":"ü"}"#];
        let text = format!(" [ {} ]\n", rows.join(" , "));
        for size in 1..text.len() + 1 {
            let (found, complete) = split(&text, size).unwrap();
            assert_eq!(found, rows, "pieces of {size}");
            assert!(complete);
        }
        assert_eq!(split("[]", 1), Ok((vec![], true)));
    }

    #[test]
    fn truncated_list_is_not_complete() {
        for text in ["", "[", "[{}", "[{},", r#"[{"a":"]"#] {
            assert!(!split(text, 2).unwrap().1, "{text}");
        }
    }

    #[test]
    fn anything_but_a_list_of_objects_is_an_error() {
        for text in ["<html>", "{}", "[1]", "[{}{}]", "[{}]x", "null", r#"["a"]"#] {
            assert!(split(text, 1).is_err(), "{text}");
        }
    }
}
