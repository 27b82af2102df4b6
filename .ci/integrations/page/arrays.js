// Uses the heat maps of a worker with the topics of arrays.py. use.js calls it.
'use strict';
const PADS = '?pipeline=mirror&series=stats.mirror.pads', SURFACE = '?pipeline=mirror&series=stats.mirror.surface';

// colourAt runs in the browser. It returns the colour that is drawn for an element in a window, or null for none.
function colourAt(second, element, perRow) {
  const cells = document.querySelector('.cells');
  const at = new DOMPoint(second + .5, cells.viewBox.baseVal.height - Math.floor(element / perRow) - .5);
  return [...cells.querySelectorAll('[stroke]')].find(path => path.isPointInStroke(at))?.getAttribute('stroke') ?? null;
}

module.exports = async (page, url, {check, until, picture, accessible}) => {
  const colour = (...args) => page.evaluate(colourAt, ...args);
  const says = (what, text) => until(page, what, text => document.querySelector('figcaption')?.innerText.replace(/\s+/g, ' ').includes(text), text);
  async function open(path, name) {
    await page.setViewport({width: 1440, height: 900});
    await page.goto(url + path);
    await until(page, `${name} has a heat map of all windows`, () => document.querySelector('figure.heat input')?.max === '55');
  }
  async function pictures(name) {
    for (const scheme of ['light', 'dark']) {
      await picture(page, `${name}-desktop-${scheme}`, 1440, 1000, scheme);
      await picture(page, `${name}-phone-${scheme}`, 390, 1300, scheme);
    }
  }

  await open(PADS, 'an array of 6');
  check('an element with a value has a colour', await colour(12, 1, 1) !== null && await colour(44, 3, 1) !== null);
  check('a null element has none', await colour(12, 2, 1) === null);
  check('a window without records has none', await colour(29, 0, 1) === null);
  check('an array that has shrunk has none', await colour(44, 4, 1) === null);
  await pictures('heatmap-6');
  await page.focus('figure input');
  for (let i = 0; i < 15; i++) await page.keyboard.press('ArrowLeft');
  await says('keys read the heat map', 'mean by element: 4 elements');

  for (const [path, name] of [['?pipeline=lines', 'line protocol'], [SURFACE, 'an array of 3,024']]) {
    await open(path, name);
    await says(`${name} names its outlier`, 'highest at [2001]');
    check(`${name} shows its outlier`, await colour(50, 2001, 48) === '#fde725' && await colour(50, 2100, 48) !== '#fde725');
    check(`${name} is one field`, await page.$eval('select[name=field]', list => list.innerText.trim()) === 'height_each');
    const size = (await page.content()).length;
    check(`${name} has a small page`, size < 100_000, size);
  }
  await pictures('heatmap-3024');
  await page.select('select[name=operation]', 'max');
  await says('an operation is chosen', 'highest at [2001] from 0 to 4 ');
  await page.click('.small a');
  await says('a topic is chosen, and the operation stays', 'max by element: 6 elements');
  await accessible(page, SURFACE, url);
};
