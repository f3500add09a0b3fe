import { onlyShowing } from '../session/forbidden.ts';
import { useSession } from '../session/session.ts';
import { readHomeButtons } from '../verwalter/roles/button.ts';
import { SchedulerButtons } from '../verwalter/roles/press-button.tsx';

/** The buttons that the schedule declares for this page, with the state of their roles. */
export function HomeButtons({ data }: { data: unknown }) {
  const { person } = useSession();
  const roles = readHomeButtons(data);
  if (roles.length === 0) return null;
  return (
    <div class="acting">
      {person === null && <p class="said">{onlyShowing}</p>}
      {roles.map(({ role, title, badge, buttons }) => (
        <fieldset key={role} class="presses" aria-label={title}>
          {badge !== null && <span class="muted">{badge}</span>}
          <SchedulerButtons role={role} buttons={buttons} what={title} />
        </fieldset>
      ))}
    </div>
  );
}
