// Numbers and times for people.

const UNITS = ["B", "kB", "MB", "GB", "TB"];

/**
 * A kB has 1024 bytes, as in PostgreSQL.
 * @param {number} count
 */
export function bytes(count) {
    let unit = 0;
    while (count >= 1024 && unit < UNITS.length - 1) {
        count /= 1024;
        unit++;
    }
    return `${Number(count.toFixed(count < 10 ? 1 : 0))} ${UNITS[unit]}`;
}

/** @param {number} ms */
export function duration(ms) {
    const seconds = Math.round(ms / 1000);
    const minutes = Math.floor(seconds / 60);
    const hours = Math.floor(minutes / 60);
    if (seconds < 60) {
        return `${seconds} s`;
    }
    if (minutes < 60) {
        return minutes < 10 ? `${minutes} min ${seconds % 60} s` : `${minutes} min`;
    }
    return hours < 48 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} days`;
}

/**
 * The time of day in the reader's zone.
 * @param {number} ms Since 1970.
 */
export function clock(ms) {
    return new Date(ms).toLocaleTimeString("en-GB");
}

/** @param {number} ms Since 1970. */
export function day(ms) {
    return new Date(ms).toLocaleDateString("en-GB", { day: "numeric", month: "short", year: "numeric" });
}

/**
 * @param {number} count
 * @param {string} one
 */
export function counted(count, one, many = `${one}s`) {
    return `${count} ${count === 1 ? one : many}`;
}

/** @param {string[]} names */
export function listed(names) {
    return new Intl.ListFormat("en-GB").format(names);
}

/** @param {string} text */
export function capital(text) {
    return text.charAt(0).toUpperCase() + text.slice(1);
}

/**
 * A name as one word of a shell command, because people paste these commands.
 * @param {string} name
 */
export function word(name) {
    return /^[\w.-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`;
}
