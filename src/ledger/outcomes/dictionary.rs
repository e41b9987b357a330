//! A string interner for packing a segment. A segment has thousands of strings, so lookups use a hash table that is
//! allocated once.

use xxhash_rust::xxh3::xxh3_64;

/// Numbers strings in order of first appearance.
pub(crate) struct Dictionary<'a> {
    texts: Vec<&'a str>,
    /// A linear-probing table. Each slot holds a string's number plus one, or 0 if free. Invariant: the length is a
    /// power of two, and at least half of the slots are free.
    slots: Vec<u32>,
}

impl<'a> Dictionary<'a> {
    /// Creates a dictionary for at most `count` strings.
    pub fn with_capacity(count: usize) -> Dictionary<'a> {
        Dictionary { texts: Vec::with_capacity(count), slots: vec![0; (2 * count).next_power_of_two()] }
    }

    /// Returns the string's number and whether the string is new.
    pub fn number(&mut self, text: &'a str) -> (usize, bool) {
        let last_slot = self.slots.len() - 1;
        let mut slot = xxh3_64(text.as_bytes()) as usize & last_slot;
        loop {
            match self.slots[slot] {
                0 => {
                    debug_assert!(self.texts.len() < self.texts.capacity(), "the dictionary is over capacity");
                    self.texts.push(text);
                    self.slots[slot] = self.texts.len() as u32;
                    return (self.texts.len() - 1, true);
                }
                number if self.texts[number as usize - 1] == text => return (number as usize - 1, false),
                _ => slot = (slot + 1) & last_slot,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_follow_first_appearance() {
        let texts: Vec<String> = (0..3_000).map(|number| format!("person-{number}")).collect();
        let mut dictionary = Dictionary::with_capacity(texts.len());
        for is_new in [true, false] {
            for (number, text) in texts.iter().enumerate() {
                assert_eq!(dictionary.number(text), (number, is_new));
            }
        }
    }

    #[test]
    fn dictionary_works_with_capacity_one() {
        let mut dictionary = Dictionary::with_capacity(1);
        assert_eq!([dictionary.number("a"), dictionary.number("a")], [(0, true), (0, false)]);
    }
}
