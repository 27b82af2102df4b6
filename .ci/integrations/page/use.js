// node use.js URL PID TOPICS_URL EXPECTED ARRAYS_URL [FOLDER TERMINAL] uses the page, ends the server PID, and prints what
// holds and what does not. TOPICS_URL and EXPECTED are for topics.js, and ARRAYS_URL is for arrays.js.
'use strict';
const fs = require('fs');
const puppeteer = require('puppeteer-core');
const differentTopics = require('./topics.js');
const heatMaps = require('./arrays.js');
const [url, pid, topicsURL, expected, arraysURL, pictures, terminal] = process.argv.slice(2);
const rest = ms => new Promise(done => setTimeout(done, ms));

let passed = 0, failed = 0;
function check(what, holds, found = '') {
  holds ? passed++ : failed++;
  console.log(holds ? 'ok     ' : 'FAILED ', what, found);
}

// until waits for something on the page. What never comes is a failure.
async function until(page, what, condition, ...args) {
  try {
    await page.waitForFunction(condition, {timeout: 60000, polling: 200}, ...args);
    check(what, true);
  } catch (error) {
    check(what, false, error.message + ': ' + await page.$eval('main', e => e.innerText.slice(0, 300)));
  }
}

async function picture(page, name, width, height, scheme = 'light', full = false) {
  if (!pictures) return;
  await page.setViewport({width, height, deviceScaleFactor: 1});
  await page.emulateMediaFeatures([{name: 'prefers-color-scheme', value: scheme}]);
  await rest(1300);
  await page.screenshot({path: `${pictures}/${name}.png`, fullPage: full});
}

// demo takes the pictures of a demo: of its page, and of what the terminal showed. The first, demo.png, is the
// README's docs/page.png, and the second is docs/terminal.png.
async function demo(browser) {
  if (!pictures) return;
  const page = await browser.newPage();
  const [address] = fs.readFileSync(terminal, 'utf8').match(/http:[^ ]+/);
  await page.goto(address);
  await page.setViewport({width: 1280, height: 750, deviceScaleFactor: 1.5});
  await rest(1300);
  await page.screenshot({path: `${pictures}/demo.png`});
  await page.setViewport({width: 1000, height: 400, deviceScaleFactor: 2});
  const text = fs.readFileSync(terminal, 'utf8').trimEnd().replace(/&/g, '&amp;').replace(/</g, '&lt;')
    .replace(address, 'http://127.0.0.1:8080') // the usual port, whichever was free
    .replace(/\x1b\[34m/g, '<b>').replace(/\x1b\[(39|0)m/g, '</b>').replace(/\x1b\[[0-9;]*m/g, '');
  await page.goto('about:blank'); // The content security policy of the status page would block the style below.
  await page.setContent(`<style>
    pre { display: inline-block; margin: 0; padding: 1.2em 1.6em; background: #101215; color: #eceef1; font: 15px/1.35 'DejaVu Sans Mono', monospace; }
    b { color: #7aaeff; font-weight: 400; } body { margin: 0; }</style><pre><span>$ aggrun demo</span>\n${text}</pre>`);
  await (await page.$('pre')).screenshot({path: `${pictures}/terminal.png`});
  await page.close();
}

// accessible reports what axe-core finds that is serious.
async function accessible(page, path, base = url, schemes = ['light', 'dark']) {
  const source = fs.readFileSync(require.resolve('axe-core/axe.min.js'), 'utf8');
  for (const scheme of schemes) {
    for (const width of [1440, 390]) {
      await page.setViewport({width, height: 900});
      await page.emulateMediaFeatures([{name: 'prefers-color-scheme', value: scheme}]);
      await page.goto(base + path);
      await page.evaluate(source);
      const {violations} = await page.evaluate(() => axe.run(document, {runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice']}));
      const found = violations.map(v => `${v.impact} ${v.id}: ${v.nodes[0].html.slice(0, 120)}`);
      check(`axe-core: ${path} ${scheme} ${width} px`, found.length === 0, found.join('\n  '));
      const wide = await page.evaluate(() => document.documentElement.scrollWidth);
      check(`no scrolling sideways: ${path} ${width} px`, wide <= width, wide);
    }
  }
}

// survivesRefresh checks what a reader has opened and selected while problems and events come and go. The test supplies
// the answers to the page's refreshes, so that they change at known moments.
async function survivesRefresh(browser) {
  const page = await browser.newPage();
  await page.goto(url);
  const show = (problem, events) => page.evaluate((problem, events) => {
    const rows = events.map(key => `<tr data-key="${key}"><td><details><summary>${key}</summary><p>${key} of ${events.length}</p></details>`);
    const command = '<section data-key="problems"><div class="command"><code>aggrun version</code><button>Copy</button></div></section>\n';
    window.fetch = async () => new Response(`${document.head.innerHTML}<header><time></time></header>
      <main>${problem ? command : ''}<section class="events" data-key="events"><table>${rows.join('')}</table></section>\n</main>`);
    return refresh();
  }, problem, events);
  await show(false, ['b', 'a']);
  await page.click('[data-key=a] summary');
  await page.$eval('[data-key=a] p', p => getSelection().setBaseAndExtent(p.firstChild, 0, p.firstChild, 6));
  for (const [problem, events] of [[true, ['c', 'b', 'a']], [false, ['a', 'c', 'b']], [true, ['d', 'b', 'a']]]) {
    await show(problem, events);
    const found = await page.evaluate(() => ['summary', '[open] summary']
      .map(selector => [...document.querySelectorAll(selector)].map(e => e.textContent)).join('|') + '|' + getSelection());
    check('an opened event and its selection survive a refresh', found === `${events}|a|a of 2`, found);
  }
  await page.click('.command button');
  await until(page, 'a command is copied', () => document.querySelector('.command button').textContent === 'Copied');
  await page.close();
}

(async () => {
  const browser = await puppeteer.launch({executablePath: '/usr/bin/chromium', args: ['--no-sandbox', '--disable-gpu'], protocolTimeout: 120000});
  await demo(browser);
  const page = await browser.newPage();
  page.on('pageerror', error => check('no error in a script', false, error.message));
  page.on('console', message => message.type() === 'error' && check('no error in the console', false, message.text()));
  await page.setViewport({width: 1440, height: 900});
  const text = selector => page.$eval(selector, e => e.innerText.replace(/\s+/g, ' '));

  await page.goto(url + '?pipeline=each');
  await until(page, 'a plot is shown', () => document.querySelector('path.line')?.getAttribute('d').length > 100);
  const before = await page.evaluate(() => [document.querySelector('.ledger td').innerText, document.querySelector('figure').dataset.values]);
  await until(page, 'counts rise', was => document.querySelector('.ledger td').innerText !== was, before[0]);
  await until(page, 'the plot moves', was => document.querySelector('figure').dataset.values !== was, before[1]);
  check('the account adds up', (await text('.ledger tfoot')).includes('matches the sum above'), await text('.ledger tfoot'));
  await picture(page, 'page', 1440, 900);

  await page.select('[name=field]', 'value3');
  await until(page, 'a field is chosen', () =>
    [location, document.querySelector('.small a:nth-child(2)')].every(at => at.search.includes('field=value3')));
  await page.click('.small a:nth-child(2)');
  await until(page, 'a topic is chosen, and the field stays', () =>
    document.querySelector('[name=series]').selectedOptions[0].text === 'example-001' && document.querySelector('[name=field]').value === 'value3');
  await page.focus('figure input');
  for (let i = 0; i < 5; i++) await page.keyboard.press('ArrowLeft');
  const at = await text('figcaption time');
  await rest(2500);
  check('keys read the plot, and stay at their window', at === await text('figcaption time'), at);
  await page.click('.results summary');
  await page.type('.tools [type=search]', '001');
  await rest(2500);
  check('a refresh keeps what was typed and opened', await page.evaluate(() =>
    document.querySelector('.tools [type=search]').value === '001' && document.querySelector('.results details').open));
  await page.keyboard.press('Enter');
  await until(page, 'a topic is found', () => document.querySelectorAll('.parts tbody tr').length === 3);

  await page.goto(url + '?pipeline=groups');
  await until(page, 'groups have plots', () => document.querySelectorAll('.small path.line').length === 6);

  await page.goto(url + '?pipeline=all');
  await until(page, 'the headline or its card names the silent partition', () =>
    /^(Waiting for|A busy partition .* topic) example-00\d, partition 2, and 2 more/.test(
      (document.querySelector('.problems .title') ?? document.querySelector('.lead strong')).innerText.replace(/\s+/g, ' ')));
  await picture(page, 'waiting', 1440, 900);
  await picture(page, 'waiting-dark', 1440, 900, 'dark');
  await picture(page, 'waiting-phone', 390, 844, 'light', true);
  await page.goto(url);
  check('the overview begins with the trouble', /need(s)? attention$/.test(await text('h1')) && /Waiting for|A busy partition|No topic/.test(await text('tbody tr:first-child')), await text('h1'));
  await picture(page, 'overview', 1440, 900);
  await picture(page, 'overview-dark', 1440, 900, 'dark');
  await picture(page, 'overview-phone', 390, 844);

  await differentTopics(page, topicsURL, expected, {check, until, picture, accessible});
  await heatMaps(page, arraysURL, {check, until, picture, accessible});
  await survivesRefresh(browser);
  for (const path of ['', '?pipeline=all', '?pipeline=groups', '?pipeline=nothing']) await accessible(page, path);

  await page.setJavaScriptEnabled(false);
  await page.setViewport({width: 1440, height: 900});
  await page.goto(url + '?pipeline=each&field=value2');
  check('without scripts, the page is complete', (await page.$eval('path.line', e => e.getAttribute('d').length)) > 100 &&
    (await text('.choose button')) === 'Show' && (await text('.choose')).includes('value2'));
  await page.setJavaScriptEnabled(true);

  await page.goto(url + '?pipeline=each');
  await rest(1500);
  page.removeAllListeners('console'); // it reports the refused connection
  process.kill(+pid);
  await until(page, 'a page without an answer says so', () => document.querySelector('header p').innerText.startsWith('no answer since'));
  await browser.close();
  console.log(`${passed} passed, ${failed} failed`);
  process.exit(failed ? 1 : 0);
})();
