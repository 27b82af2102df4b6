// node look.js URL PIPELINE PREFIX [CODE...] takes screenshots of a worker's overview and pipeline page, at desktop and
// phone width. It fails unless the problem of each CODE is within the first screen.
'use strict';
const puppeteer = require('puppeteer-core');
const [url, pipeline, prefix, ...codes] = process.argv.slice(2);

const views = {overview: '/', pipeline: `/?pipeline=${pipeline}`};
const screens = {desktop: {width: 1440, height: 900}, phone: {width: 390, height: 844}};

// findFlaws runs in the browser. A problem counts as visible if its first lines, with the title and the subject, are.
// On a phone, it is enough that the headline or the list below it shows the whole title, as a link to the card.
function findFlaws(codes, screen) {
  const namedAbove = card => {
    const link = document.querySelector(`.lead a[href="#${card.id}"]`);
    if (!link?.checkVisibility({visibilityProperty: true, opacityProperty: true})) return false;
    const {top, bottom, left, right} = link.getBoundingClientRect();
    const onScreen = top >= 0 && bottom <= innerHeight && left >= 0 && right <= innerWidth;
    return onScreen && link.textContent === card.querySelector('h2').textContent;
  };
  const firstLines = 80; // pixels
  const flaws = [];
  for (const code of codes) {
    const card = document.querySelector(`[data-code="${code}"]`);
    const box = card?.getBoundingClientRect();
    if (!box?.height) {
      flaws.push(`${code} is not shown`);
    } else if (Math.min(box.bottom, box.top + firstLines) > innerHeight && !(screen === 'phone' && namedAbove(card))) {
      flaws.push(`${code} begins at ${Math.round(box.top)} of ${innerHeight} pixels`);
    }
  }
  if (document.documentElement.scrollWidth > innerWidth) flaws.push('the page scrolls sideways');
  return flaws;
}

(async () => {
  const browser = await puppeteer.launch({executablePath: '/usr/bin/chromium', args: ['--no-sandbox', '--disable-gpu'], timeout: 120000});
  try {
    const page = await browser.newPage();
    for (const [view, path] of Object.entries(views)) {
      for (const [screen, size] of Object.entries(screens)) {
        await page.setViewport(size);
        await page.goto(url + path, {timeout: 120000});
        await new Promise(done => setTimeout(done, 1500)); // The plots arrive with the first refresh.
        for (const flaw of await page.evaluate(findFlaws, codes, screen)) {
          console.log(`${view} on a ${screen}: ${flaw}`);
          process.exitCode = 1;
        }
        await page.screenshot({path: `${prefix}-${view}-${screen}.png`});
        await page.screenshot({path: `${prefix}-${view}-${screen}-full.png`, fullPage: true});
      }
    }
  } finally {
    await browser.close();
  }
})();
