import './confirm.css';
import { render } from 'preact';

/** Resolves with the user's decision. Escape cancels. */
export function confirmed(text: string, yes: string, danger: boolean): Promise<boolean> {
  const place = document.createElement('div');
  document.body.append(place);
  return new Promise((resolve) => {
    const answer = (decided: boolean) => {
      render(null, place);
      place.remove();
      resolve(decided);
    };
    render(
      <dialog class="confirm" aria-labelledby="confirm-text" onCancel={() => answer(false)}>
        <p id="confirm-text">{text}</p>
        <div class="presses">
          <button type="button" class="press" onClick={() => answer(false)}>
            Cancel
          </button>
          <button type="button" class={`press ${danger ? 'danger' : 'primary'}`} onClick={() => answer(true)}>
            {yes}
          </button>
        </div>
      </dialog>,
      place,
    );
    place.querySelector('dialog')?.showModal();
  });
}
