import type { RefObject } from 'preact';
import { useEffect, useRef } from 'preact/hooks';

/** Calls `draw` when an input, the size or the colour scheme has changed. */
export function useCanvas(
  draw: (canvas: HTMLCanvasElement) => void,
  inputs: readonly unknown[],
): RefObject<HTMLCanvasElement | null> {
  const canvas = useRef<HTMLCanvasElement>(null);
  const newest = useRef(draw);
  newest.current = draw;

  useEffect(() => {
    const element = canvas.current;
    if (!element) return;
    const redraw = () => newest.current(element);
    const scheme = matchMedia('(prefers-color-scheme: dark)');
    const observer = new ResizeObserver(redraw);
    observer.observe(element);
    scheme.addEventListener('change', redraw);
    return () => {
      observer.disconnect();
      scheme.removeEventListener('change', redraw);
    };
  }, []);

  useEffect(() => {
    if (canvas.current) newest.current(canvas.current);
  }, inputs);
  return canvas;
}

export interface Surface {
  readonly context: CanvasRenderingContext2D;
  /** In device pixels. */
  readonly width: number;
  readonly height: number;
  /** The value of a custom property. */
  colour(name: string): string;
}

/** Returns a cleared canvas at device resolution, or null if it is not visible. */
export function surfaceOf(canvas: HTMLCanvasElement): Surface | null {
  const { clientWidth, clientHeight } = canvas;
  const context = canvas.getContext('2d');
  if (context === null || clientWidth === 0) return null;
  const [width, height] = [clientWidth, clientHeight].map((length) => Math.round(length * devicePixelRatio)) as [
    number,
    number,
  ];
  // Always set the size, because that clears the canvas.
  canvas.width = width;
  canvas.height = height;
  const style = getComputedStyle(canvas);
  return { context, width, height, colour: (name) => style.getPropertyValue(name).trim() };
}

/** The time under the pointer. */
export function timeUnder(event: PointerEvent, range: { readonly from: number; readonly to: number }): number {
  const { left, width } = (event.currentTarget as HTMLElement).getBoundingClientRect();
  return range.from + ((event.clientX - left) / Math.max(1, width)) * (range.to - range.from);
}
