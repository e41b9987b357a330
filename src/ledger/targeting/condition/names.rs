use super::{Condition, Node, Test};
impl Condition {
    pub fn names(&self) -> std::collections::BTreeSet<&str> {
        fn walk<'a>(node: &'a Node, into: &mut std::collections::BTreeSet<&'a str>) {
            match node {
                Node::All(nodes) | Node::Any(nodes) => nodes.iter().for_each(|node| walk(node, into)),
                Node::Not(node) => walk(node, into),
                Node::Attribute(name, Test::Exists | _) => drop(into.insert(&name.text)),
            }
        }
        let mut names = Default::default();
        walk(&self.root, &mut names);
        names
    }
    pub(crate) fn depends_on_time(&self) -> bool {
        self.text.contains("Than")
    }
}
