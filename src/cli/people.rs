//! Parses user lists: one ID per line or the first column of a table, with an optional heading, in UTF-8 or UTF-16.

use anyhow::{Context as _, bail};

/// Known column headings, in lower case and without spaces or punctuation. The console has the same list.
const HEADINGS: [&str; 81] = [
    "userid",
    "userids",
    "uid",
    "benutzerid",
    "nutzerid",
    "idutilisateur",
    "identifiant",
    "iddeusuario",
    "idutente",
    "gebruikersid",
    "externalid",
    "user",
    "users",
    "benutzer",
    "nutzer",
    "utilisateur",
    "usuario",
    "utente",
    "gebruiker",
    "utilizador",
    "usuário",
    "customerid",
    "customernumber",
    "kundenid",
    "kundennr",
    "kundennummer",
    "clientid",
    "idclient",
    "nclient",
    "numéroclient",
    "numérodeclient",
    "codeclient",
    "idcliente",
    "ncliente",
    "nºcliente",
    "númerodecliente",
    "códigodecliente",
    "codicecliente",
    "numerocliente",
    "númerodocliente",
    "códigodocliente",
    "klantid",
    "klantnr",
    "klantnummer",
    "memberid",
    "personid",
    "id",
    "ids",
    "username",
    "login",
    "benutzername",
    "nutzername",
    "nomdutilisateur",
    "nombredeusuario",
    "nomeutente",
    "gebruikersnaam",
    "nomedeutilizador",
    "nomedeusuário",
    "email",
    "emailaddress",
    "mail",
    "emailadresse",
    "mailadresse",
    "adresseemail",
    "adressemail",
    "courriel",
    "correo",
    "correoelectrónico",
    "correoelectronico",
    "indirizzoemail",
    "emailadres",
    "mailadres",
    "endereçodeemail",
    "correioeletrónico",
    "customer",
    "kunde",
    "client",
    "cliente",
    "klant",
    "member",
    "person",
];

/// How many rows are sampled to detect the delimiter.
const SAMPLE_ROWS: usize = 1_000;

/// Returns the distinct user IDs in order, and the skipped heading if there was one.
pub(super) fn read(bytes: &[u8]) -> anyhow::Result<(Vec<String>, Option<String>)> {
    let text = decoded(bytes)?;
    let text = with_decimal_points(text.strip_prefix('\u{feff}').unwrap_or(&text));
    // Some programs declare the delimiter in a leading `sep=` line.
    let text = match text.split_once(['\r', '\n']) {
        Some((first, rest)) if first.to_lowercase().starts_with("sep=") && first.chars().count() == 5 => rest,
        _ => &text,
    };
    let table = |delimiter| csv::ReaderBuilder::new().has_headers(false).flexible(true).delimiter(delimiter).from_reader(text.as_bytes());
    let is_parted = |row: &csv::Result<csv::StringRecord>| row.as_ref().is_ok_and(|row| row.len() > 1);
    // An ID may contain a comma when the delimiter is something else, so pick the one that splits the most rows.
    let delimiter = [b',', b';', b'\t'].into_iter().max_by_key(|sign| table(*sign).records().take(SAMPLE_ROWS).filter(is_parted).count());
    let mut users: Vec<String> = Vec::new();
    for row in table(delimiter.unwrap_or(b',')).records() {
        let row = row.context("cannot parse the list")?;
        users.extend(row.get(0).map(|cell| bare(cell.trim())).filter(|name| !name.is_empty()).map(ToOwned::to_owned));
    }
    let is_heading = |name: &String| {
        let plain: String = name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect();
        HEADINGS.contains(&plain.as_str())
    };
    let heading = users.first().filter(|name| users.len() > 1 && is_heading(name)).cloned();
    users.drain(..usize::from(heading.is_some()));
    let mut known = std::collections::HashSet::new();
    users.retain(|name| known.insert(name.clone()));
    Ok((users, heading))
}

/// Replaces the decimal comma in numbers like `1,23457E+12` with a point, so that it is not read as a delimiter. The
/// console does the same.
fn with_decimal_points(text: &str) -> String {
    let bytes = text.as_bytes();
    let is_decimal = |at: usize| {
        let (before, behind) = (&bytes[..at], &bytes[at + 1..]);
        let is_one_digit = match before {
            [.., other, digit] => digit.is_ascii_digit() && !other.is_ascii_alphanumeric() && *other != b'_',
            [digit] => digit.is_ascii_digit(),
            [] => false,
        };
        let digit_count = behind.iter().take_while(|byte| byte.is_ascii_digit()).count();
        is_one_digit && digit_count > 0 && matches!(&behind[digit_count..], [b'E', b'+', power, ..] if power.is_ascii_digit())
    };
    text.char_indices().map(|(at, sign)| if sign == ',' && is_decimal(at) { '.' } else { sign }).collect()
}

/// Strips the `'` that our CSV exports put before values that a spreadsheet would treat as formulas.
fn bare(cell: &str) -> &str {
    cell.strip_prefix('\'').filter(|rest| rest.starts_with(['=', '+', '-', '@', '\t'])).unwrap_or(cell)
}

/// Whether the ID is a number that a spreadsheet has rounded to scientific notation, such as `4.9E+12`.
pub(super) fn is_shortened(name: &str) -> bool {
    let Some((number, power)) = name.split_once("E+") else { return false };
    let (whole, rest) = number.split_once(['.', ',']).unwrap_or((number, "0"));
    whole.len() == 1 && [whole, rest, power].iter().all(|part| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit()))
}

/// Decodes UTF-8, or UTF-16 with a byte order mark.
pub(super) fn decoded(bytes: &[u8]) -> anyhow::Result<String> {
    let wide = |of: fn([u8; 2]) -> u16| {
        let units: Vec<u16> = bytes[2..].chunks_exact(2).map(|unit| of([unit[0], unit[1]])).collect();
        String::from_utf16(&units).context("the file has a UTF-16 byte order mark but is not valid UTF-16")
    };
    match bytes {
        [0xff, 0xfe, ..] => wide(u16::from_le_bytes),
        [0xfe, 0xff, ..] => wide(u16::from_be_bytes),
        _ => match std::str::from_utf8(bytes) {
            Ok(text) => Ok(text.to_owned()),
            Err(error) => bail!("the file is not UTF-8 at byte {}; hint: save it as UTF-8", error.valid_up_to()),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(text: &[u8]) -> Vec<String> {
        read(text).expect("the list is valid").0
    }

    #[test]
    fn list_formats_parse_alike() {
        let wide: Vec<u8> = "\u{feff}ann\r\nbo é\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
        let lists: [&[u8]; 9] = [
            "ann\nbo é".as_bytes(),
            "\u{feff}ann\r\nbo é\r\n\r\n".as_bytes(),
            "User ID,Plan\n\"ann\",pro\n\"bo é\",free\n".as_bytes(),
            "user_id;plan\nann;pro\nbo é;free\n".as_bytes(),
            "sep=;\r\nuser;plan\r\nann;pro\r\nbo é;free\r\n".as_bytes(),
            "ann;a\tb\nbo é;c\nbo é;d\n".as_bytes(),
            "E-mail address\nann\nbo é\n".as_bytes(),
            "ann\tpro\nbo é\tfree\nann\tpro\n".as_bytes(),
            &wide,
        ];
        for list in lists {
            assert_eq!(names(list), ["ann", "bo é"], "{:?}", String::from_utf8_lossy(list));
        }
    }

    #[test]
    fn headings_match_the_console() {
        let script = include_str!("../../web/console/pasted-users.js");
        let names = script.split("const NAMES = [").nth(1).and_then(|rest| rest.split(']').next()).expect("the script defines NAMES");
        assert_eq!(names.split('"').skip(1).step_by(2).collect::<Vec<_>>(), HEADINGS);
    }

    #[test]
    fn formula_escape_is_stripped() {
        assert_eq!(names(b"user,step\n'+4915,1\n\"'@bo\",2\n'tis,1\n"), ["+4915", "@bo", "'tis"]);
    }

    #[test]
    fn rounded_numbers_are_detected() {
        assert!(["4.9E+12", "4,9E+12", "1.23457E+11", "5E+10"].into_iter().all(is_shortened));
        assert!(!["17", "ann", "E+1", "4.E+12", "12.3E+4", "4.9E+", "annE+1"].into_iter().any(is_shortened));
    }

    #[test]
    fn decimal_comma_is_not_a_delimiter() {
        for list in [
            "1,23457E+12\n1,23458E+12",
            "Kundennummer\n1,23457E+12\n",
            "user;name\n1,23457E+12;Ann",
            "user\tname\n1,23457E+12\tAnn",
            "\"1,23457E+12\",Ann\n17,Bo",
        ] {
            let names = names(list.as_bytes());
            assert!(names[0] == "1.23457E+12" && is_shortened(&names[0]), "{list}: {names:?}");
        }
        assert_eq!(names(b"17,5\na1,2E+3\n1,E+3"), ["17", "a1", "1"], "other commas are delimiters");
    }

    #[test]
    fn list_handles_single_row_quotes_and_bad_encoding() {
        assert_eq!(names(b"user\n"), ["user"]);
        assert_eq!(names(b"\"Smith, Ann\"\nbo\n"), ["Smith, Ann", "bo"]);
        assert!(read(b"J\xfcrgen\n").is_err());
    }
}
