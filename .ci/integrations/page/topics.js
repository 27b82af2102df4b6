// Uses the page of a worker with the 100 different topics of topics.py. use.js calls it.
'use strict';
const fs = require('fs');
const PREFIX = 'observatory.summit.';

// shown runs in the browser, and returns what the page says about its topics.
function shown() {
  const number = e => e ? e.textContent.replaceAll(',', '') : null;
  const topicOf = series => series.split(' ')[1];
  const field = document.querySelector('select[name=field]');
  return {
    topic: topicOf(document.querySelector('select[name=series]').value),
    topics: [...document.querySelectorAll('select[name=series] option')].map(option => topicOf(option.value)),
    field: field?.value,
    fields: [...field?.options ?? []].map(option => option.value),
    value: number(document.querySelector('figcaption .line b')),
    tiles: [...document.querySelectorAll('.small a')].map(a => ({
      topic: topicOf(new URLSearchParams(a.search).get('series')),
      field: a.querySelector('small')?.textContent ?? field?.value,
      value: number(a.querySelector('b')),
    })),
  };
}

module.exports = async (page, url, file, {check, until, picture, accessible}) => {
  const expected = JSON.parse(fs.readFileSync(file, 'utf8')); // the last mean, by topic and field
  const fieldsOf = topic => Object.keys(expected[topic]);
  const isRight = ({topic, field, value}) => fieldsOf(topic).length ? value === String(expected[topic][field]) : value === null;

  // expect waits for a topic, and compares its fields, its value and those of its neighbours with what was produced.
  async function expect(name, field) {
    const topic = PREFIX + name;
    await until(page, `${name} is chosen, with the field ${field}`, (topic, field) => {
      const self = new URLSearchParams(document.querySelector('main').dataset.self);
      return self.get('series').endsWith(' ' + topic) && (!field || self.get('field') === field);
    }, topic, field);
    const found = await page.evaluate(shown);
    const ownFields = found.fields.toSorted().join() === fieldsOf(topic).toSorted().join();
    const wrong = [found, ...found.tiles].filter(plot => !isRight(plot)).concat(found.tiles.filter(tile => tile.value === 'null'));
    const holds = found.topic === topic && found.field === field && ownFields && wrong.length === 0;
    check(`${name} has its own ${found.fields.length} fields, and all values are right`, holds, holds ? '' : JSON.stringify([wrong, found]).slice(0, 900));
    return found;
  }
  const choose = name => page.select('select[name=series]', `stats.${PREFIX}${name} ${PREFIX}${name}`);
  async function find(text) {
    await page.click('[name=find][type=search]', {count: 3});
    await page.keyboard.press('Backspace');
    await page.keyboard.type(text);
    await page.keyboard.press('Enter');
  }

  await page.goto(url);
  // 90 topics have 20 windows each, and 9 have one.
  await until(page, 'all windows of the 100 topics are written', async () =>
    (await (await fetch('metrics')).text()).includes('aggrun_results_total{pipeline="observatory"} 1809\n'));
  await page.goto(`${url}?series=stats.${PREFIX}dome.position`);
  const first = await expect('dome.position', 'domePosition0');
  check('the menu has all topics', first.topics.length === 100, first.topics.length);
  await picture(page, 'topics', 1440, 900);
  for (const [name, field] of [
    ['mount.vibration', 'mountVibration0'], ['mount.pressure', 'mountPressure0'], ['mount.heartbeat', 'count'],
    ['laser.events', undefined], ['weather.events', 'weatherEvents0'], ['hexapod.forces', 'hexapodForces0'],
  ]) {
    await choose(name);
    const found = await expect(name, field);
    check('the menu of topics stays the same', found.topics.join() === first.topics.join());
  }
  for (const [name, field] of [['hexapod.forces', 'hexapodForces399'], ['mount.vibration', 'axis_3'], ['mount.drive', 'enabled'], ['mount.pressure', 'unplugged']]) {
    await page.goto(`${url}?series=stats.${PREFIX}${name}`);
    await page.select('select[name=field]', field);
    if (field !== 'unplugged') await expect(name, field);
  }
  await until(page, 'a field that is always NaN is null', () => document.querySelector('figcaption .line b').textContent === 'null');

  // The first refresh adds hidden inputs to the form of the search, which must not take the place of what is being typed.
  await page.goto(url);
  await page.type('[name=find][type=search]', 'Mount');
  await page.evaluate(() => refresh());
  await page.keyboard.press('Enter');
  await until(page, 'the keys find the topics of the mount', () => document.querySelector('select[name=series]').length === 10);
  await picture(page, 'topics-found-dark', 1440, 900, 'dark');
  await page.focus('select[name=series]');
  await page.keyboard.press('End');
  for (let i = 0; i < 3; i++) await page.keyboard.press('ArrowUp');
  await expect('mount.position', 'mountPosition0');

  await page.setViewport({width: 390, height: 844});
  await find('mirr forc');
  await expect('mirror.forces', 'mirrorForces0');
  await picture(page, 'topics-found-phone', 390, 844);
  await find('<b>none</b>');
  await until(page, 'a search without a match says so, as text', () => document.querySelector('.results .failed')?.innerText.includes('“<b>none</b>”'));
  await page.goBack();
  await until(page, 'going back restores the search', () =>
    document.querySelector('[name=find][type=search]').value === 'mirr forc' && !document.querySelector('.results .failed'));
  await find('');
  await until(page, 'an empty search offers all topics again', () => document.querySelector('select[name=series]').length === 100);
  await expect('mirror.forces', 'mirrorForces0');
  await picture(page, 'topics-phone', 390, 844, 'light', true);
  await accessible(page, '?find=mount', url, ['light']);
};
