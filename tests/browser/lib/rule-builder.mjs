// Operates the rule builder of the campaign editor.

/** Fills in one row of the rule builder. `operator` is the label of an option. */
export async function fillRule(row, [name, operator, value]) {
  const field = (label) => row.getByLabel(label, { exact: true }).filter({ visible: true });
  await row.getByLabel(/^(Attribute|Property)$/).fill(name);
  await field("Operator").selectOption({ label: operator });
  await field("Value").fill(value);
}
