//! Splits work into batches that are limited by count and by size.

/// Returns consecutive batches of `items`. An item that exceeds `max_bytes` by itself gets its own batch.
pub(crate) fn split<T>(items: &[T], count_max: usize, max_bytes: usize, bytes_of: impl Fn(&T) -> usize) -> Vec<&[T]> {
    let mut batches = Vec::new();
    let mut start = 0;
    let mut bytes = 0;
    for (index, item) in items.iter().enumerate() {
        let item_bytes = bytes_of(item);
        if index > start && (index - start == count_max || bytes + item_bytes > max_bytes) {
            batches.push(&items[start..index]);
            start = index;
            bytes = 0;
        }
        bytes += item_bytes;
    }
    if start < items.len() {
        batches.push(&items[start..]);
    }
    batches
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batch_ends_at_either_limit() {
        let sizes: [usize; 8] = [1, 1, 1, 1, 9, 1, 20, 1];
        let expected: [&[usize]; 5] = [&[1, 1, 1], &[1, 9], &[1], &[20], &[1]];
        assert_eq!(split(&sizes, 3, 10, |size| *size), expected);
        assert!(split(&sizes[..0], 3, 10, |size| *size).is_empty());
    }
}
