export function NoBuilder() {
  return (
    <section>
      <h2>This agent has no builder</h2>
      <p class="muted">It only monitors its host.</p>
    </section>
  );
}
