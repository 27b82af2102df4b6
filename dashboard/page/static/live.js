// Keeps the page as a refresh would show it, and reads plots out. Without this file, a refresh shows
// the same.
'use strict';

const main = document.querySelector('main');
const state = document.querySelector('#state');
let timer;
let turn = 0; // an answer that comes after a newer question is dropped

// patch changes an element into another one, and keeps what is the same. So clicks, the focus,
// selected text and opened details survive.
function patch(old, now) {
  if (old.nodeType !== Node.ELEMENT_NODE) {
    if (old.data === now.data) return;
    const beingCopied = selected(old) && old.parentElement.closest('.problems, .events, .losses');
    if (!beingCopied) old.data = now.data;
    return;
  }
  for (const {name} of [...old.attributes]) {
    if (!now.hasAttribute(name) && name !== 'open') old.removeAttribute(name);
  }
  for (const {name, value} of now.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  if (!old.matches('.command button')) patchChildren(old, now); // the button may be saying "Copied"
}

const selected = node => !getSelection().isCollapsed && getSelection().containsNode(node, true);

// patchChildren pairs children by their data-key, or else by their tag and order. A new event or problem therefore
// gets a new element, instead of taking over the one that the reader has opened.
function patchChildren(old, now) {
  const keyOf = node => node.nodeName + ' ' + (node.dataset?.key ?? '');
  const unused = new Map();
  for (const node of old.childNodes) {
    if (!unused.has(keyOf(node))) unused.set(keyOf(node), []);
    unused.get(keyOf(node)).push(node);
  }
  const pairs = [...now.childNodes].map(node => [unused.get(keyOf(node))?.shift(), node]);
  [...unused.values()].flat().forEach(node => node.remove());
  let next = old.firstChild;
  for (const [kept, node] of pairs) {
    // Moving a node would drop its selection and focus, so the nodes before it are moved instead.
    const further = kept && next && next.compareDocumentPosition(kept) & Node.DOCUMENT_POSITION_FOLLOWING;
    if (kept === next || further && (selected(kept) || kept.contains(document.activeElement))) next = kept.nextSibling;
    else old.insertBefore(kept ?? node, next);
    if (kept) patch(kept, node);
  }
}

// Browsers offer navigator.clipboard only over HTTPS and on localhost, so the selection is copied elsewhere.
document.addEventListener('click', async ({target}) => {
  if (!target.matches('.command button')) return;
  const command = target.previousElementSibling;
  let copied = true;
  try {
    await navigator.clipboard.writeText(command.textContent);
  } catch {
    getSelection().selectAllChildren(command);
    copied = document.execCommand('copy');
    if (copied) getSelection().removeAllRanges();
  }
  target.textContent = copied ? 'Copied' : 'Press Ctrl+C';
  setTimeout(() => { target.textContent = 'Copy'; }, 2000);
});

// tell says whether the page is live. One that is not turns grey.
function tell(text, kind) {
  if (state.textContent !== text) state.textContent = text;
  state.className = kind;
}

async function refresh(url = main.dataset.self) {
  clearTimeout(timer);
  const mine = ++turn;
  try {
    const answer = await fetch(url, {headers: {Accept: 'text/html'}, signal: AbortSignal.timeout(10000)});
    if (answer.status >= 500) throw answer.status;
    const next = new DOMParser().parseFromString(await answer.text(), 'text/html');
    if (mine !== turn) return;
    const at = windowAt(reading);
    const series = () => main.querySelector('[name=series] [selected]'), chosen = series();
    patch(main, next.querySelector('main'));
    if (series() && series() !== chosen) series().selected = true; // a problem has changed the order
    if (reading !== null) reading = numberOf(at); // the read-out stays at its window
    patch(document.querySelector('header time'), next.querySelector('header time'));
    document.title = next.title;
    document.querySelector('link[rel=icon]').href = next.querySelector('link[rel=icon]').getAttribute('href');
    tell('live', 'live');
  } catch {
    if (mine !== turn) return;
    tell('no answer since', 'lost'); // the time of the last answer follows
    const since = 'No answer since ' + document.querySelector('header time').textContent;
    main.dataset.lost = since + '. This was the last known state:';
    document.title = since + ' · aggrun';
  }
  read();
  if (!document.hidden) timer = setTimeout(refresh, 1000);
}
document.addEventListener('visibilitychange', () => document.hidden || refresh());
timer = setTimeout(refresh, 1000);

// What is chosen changes the page in place, and its address.
async function go(url) {
  if (url !== location.href) history.pushState(null, '', url);
  for (const box of document.querySelectorAll('[type=search]')) box.value = new URLSearchParams(location.search).get(box.name) ?? '';
  const mine = turn + 1;
  await refresh(url);
  if (mine !== turn) return; // the keys have already moved on in a list
  for (const list of document.querySelectorAll('select')) list.value = list.querySelector('[selected]')?.value ?? list.value;
}
addEventListener('popstate', () => go(location.href));
document.addEventListener('change', event => event.target.matches('select') && event.target.form.requestSubmit());
document.addEventListener('submit', event => {
  event.preventDefault();
  go(location.pathname + '?' + new URLSearchParams(new FormData(event.target)));
});
const pipeline = at => new URLSearchParams(at.search).get('pipeline');
document.addEventListener('click', event => {
  const link = event.target.closest('main a');
  if (!link || link.hash || pipeline(link) !== pipeline(location) || link.pathname !== location.pathname) return;
  if (event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  go(link.href);
  const shown = link.rel ? link.closest('nav').previousElementSibling : link.closest('.parts') && document.querySelector('.results');
  if (shown) shown.scrollIntoView({block: 'nearest'});
});

// The read-out is of the window below the pointer, or that the keys have gone to.
let reading = null; // its number; null is the newest

// points returns the windows of the plot: [step, line, low, high, count] each, and start and end if windows differ in length.
function points() {
  const plot = document.querySelector('figure');
  return plot ? plot.dataset.values.split(';').slice(0, -1).map(text => text.split('/').map(decodeURIComponent)) : [];
}
function windowAt(i) { // ms
  const {from, step} = document.querySelector('figure')?.dataset ?? {};
  const all = points();
  return all.length ? +from + (all[i ?? all.length - 1] ?? all[0])[0] * step : 0;
}
function numberOf(time) {
  const {from, step} = document.querySelector('figure')?.dataset ?? {};
  return nearest((time - from) / step);
}
function nearest(step) {
  const all = points();
  let best = 0;
  all.forEach((point, i) => {
    if (Math.abs(point[0] - step) < Math.abs(all[best][0] - step)) best = i;
  });
  return best;
}
// span writes from when to when a window is, as the server does.
function span(from, to, timeZone) {
  const iso = t => timeZone ? t.toLocaleString('sv', {timeZone}) + t.toISOString().slice(19) : t.toISOString(); // Swedes write ISO 8601
  const [a, b, today] = [from, to, document.querySelector('header time').dateTime].map(time => iso(new Date(time)));
  const end = from % 1000 || to % 1000 ? 23 : from % 60000 || to % 60000 ? 19 : 16;
  const date = t => +t.slice(8, 10) + ' ' + 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ')[t.slice(5, 7) - 1] +
    (t.slice(0, 4) === today.slice(0, 4) ? '' : ' ' + t.slice(0, 4)) + ', ';
  const long = to - from >= 23 * 3600e3; // a day, or more
  return (long || a.slice(0, 10) !== today.slice(0, 10) ? date(a) : '') + a.slice(11, end) + ' to ' + (long ? date(b) : '') + b.slice(11, end) +
    (timeZone ? ' ' + timeZone : '');
}
function read() {
  const plot = document.querySelector('figure');
  if (!plot) return;
  const {size, wide, low, high, zone} = plot.dataset, all = points();
  const i = Math.min(reading ?? all.length - 1, all.length - 1);
  const [at, line, from, to, count, start, end] = all[i];
  const time = end ? span(+start, +end, zone) : span(windowAt(i) - size, windowAt(i), zone);
  [line, from, to, (+count).toLocaleString('en-US')].forEach((text, i) => { plot.querySelectorAll('b')[i].textContent = text; });
  plot.querySelector('time').textContent = time;
  const hasBand = from !== 'null' && to !== 'null';
  plot.querySelector('figcaption .band').hidden = !hasBand;
  const warnings = decodeURIComponent(plot.dataset.warnings?.split(';')[i] ?? '');
  const warned = plot.querySelector('figcaption .warned i');
  if (warned) warned.textContent = warnings || 'none in this window';
  plot.querySelector('input').ariaValueText = `${time}: ${line}` + (hasBand ? `, from ${from} to ${to}` : '') +
    (warnings ? `, with the warnings ${warnings}` : '');
  const x = (+at + .5) / wide * 100 + '%', cursor = plot.querySelector('.cursor'), dot = plot.querySelector('circle');
  cursor.setAttribute('x1', x);
  cursor.setAttribute('x2', x);
  cursor.classList.toggle('on', reading !== null);
  const open = plot.querySelector('figcaption .open');
  if (open) open.hidden = !dot.classList.toggle('open', i >= open.dataset.from);
  dot.setAttribute('cx', x);
  const y = (high - line.replace('\u2212', '-').replaceAll(',', '')) / (high - low) * 100;
  dot.setAttribute('visibility', Number.isFinite(y) ? 'visible' : 'hidden');
  dot.setAttribute('cy', (Number.isFinite(y) ? y : 0) + '%');
}
document.addEventListener('pointermove', event => {
  if (!event.target.matches('figure input')) return;
  const box = event.target.getBoundingClientRect(), {wide} = event.target.closest('figure').dataset;
  reading = nearest((event.clientX - box.left) / box.width * wide - .5);
  event.target.value = reading;
  read();
});
document.addEventListener('input', event => {
  if (!event.target.matches('figure input')) return;
  reading = +event.target.value;
  read();
});
for (const end of ['pointerout', 'focusout']) {
  document.addEventListener(end, event => {
    if (!event.target.matches('figure input')) return;
    reading = null;
    read();
  });
}
