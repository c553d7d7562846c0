// Run in the page: texts that stand out from their ground by less than 4.5:1 (WCAG 2.2, 1.4.3), each with its contrast.
() => {
  const canvas = new OffscreenCanvas(1, 1).getContext('2d', { willReadFrequently: true });
  const rgba = color => {
    canvas.clearRect(0, 0, 1, 1);
    canvas.fillStyle = color;
    canvas.fillRect(0, 0, 1, 1);
    const [r, g, b, a] = canvas.getImageData(0, 0, 1, 1).data;
    return [r, g, b, a / 255];
  };
  const over = ([r, g, b, a], below) => [r, g, b].map((c, i) => c * a + below[i] * (1 - a));
  const light = color => {
    const [r, g, b] = color.map(c => (c /= 255) <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4);
    return 0.2126 * r + 0.7152 * g + 0.0722 * b;
  };
  const groundOf = element => {
    const own = element ? rgba(getComputedStyle(element).backgroundColor) : [255, 255, 255, 1];
    return own[3] === 1 ? own.slice(0, 3) : over(own, groundOf(element.parentElement));
  };
  const faint = new Map(), walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    const element = walker.currentNode.parentElement;
    if (!walker.currentNode.data.trim() || element.closest('button:disabled, .unseen, noscript')) continue;
    if (!element.checkVisibility({ visibilityProperty: true })) continue;
    let seen = 1;
    for (let e = element; e; e = e.parentElement) seen *= Number(getComputedStyle(e).opacity);
    const ground = groundOf(element), text = rgba(getComputedStyle(element).color), page = groundOf(document.body);
    const pair = [over([...text.slice(0, 3), text[3] * seen], ground), over([...ground, seen], page)];
    const [a, b] = pair.map(light).sort((x, y) => y - x);
    const contrast = (a + 0.05) / (b + 0.05);
    const name = `${element.className || element.tagName}: ${walker.currentNode.data.slice(0, 40)}`;
    if (contrast < 4.5) faint.set(name, contrast.toFixed(2));
  }

  return [...faint].map(([what, contrast]) => `${contrast} ${what}`);
}
