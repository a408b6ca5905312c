// Counts the work of a page of the simulator, and adds the counts to the result of its check. Unlike times, they are the
// same on each machine. sim-tests/tests/all/explain uses this file, which is here for the linter.
{
  const work = { canvasCallsMax: 0, elementsCreated: 0, itemsVisited: 0 };

  /** Shows the arguments of each call of these methods to `observe`, which may replace them. */
  const wrap = (prototype, names, observe) => {
    for (const name of names) {
      const original = prototype[name];
      prototype[name] = function (...values) {
        observe(values);
        return original.apply(this, values);
      };
    }
  };

  // Each drawing begins by clearing its canvas.
  let canvasCalls = 0;
  const canvas = CanvasRenderingContext2D.prototype;
  wrap(canvas, ["clearRect"], () => (canvasCalls = 0));
  wrap(canvas, ["arc", "fill", "fillRect", "fillText", "lineTo", "measureText", "rect", "stroke", "strokeRect"], () => {
    work.canvasCallsMax = Math.max(work.canvasCallsMax, ++canvasCalls);
  });
  wrap(Document.prototype, ["createElement"], () => work.elementsCreated++);
  wrap(Array.prototype, ["every", "filter", "find", "findIndex", "findLast", "forEach", "map", "some"], (values) => {
    const visit = values[0];
    values[0] = (item, index, all) => {
      work.itemsVisited++;
      return visit(item, index, all);
    };
  });

  document.addEventListener("DOMContentLoaded", () => {
    const seen = document.getElementById("seen");
    seen.textContent = JSON.stringify({ ...JSON.parse(seen.textContent), ...work });
  });
}
