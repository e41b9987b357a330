//! The column headers that name user IDs.

/// Known headers, the likeliest first, in the form that [`plain`] returns.
pub(super) const HEADINGS: [&str; 82] = [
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
    "visitorid",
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

/// Headers under which other tools export the ID that the app gave them.
const EXTERNAL_HEADINGS: [&str; 8] =
    ["externaluserid", "userexternalid", "externaluid", "extuserid", "extid", "appuserid", "contactexternalid", "customerexternalid"];

/// Returns the letters and digits of a header in lower case.
pub(super) fn plain(cell: &str) -> String {
    cell.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Returns the position of a header in [`HEADINGS`]. A header like `external_user_id` ranks as `external_id`.
pub(super) fn rank(cell: &str) -> Option<usize> {
    let plain = plain(cell);
    let is_external = EXTERNAL_HEADINGS.contains(&plain.as_str());
    HEADINGS.iter().position(|heading| *heading == if is_external { "externalid" } else { plain.as_str() })
}

/// Whether the cell is the header `user_id` or `external_id`, or a translation.
pub(super) fn is_user_id(cell: &str) -> bool {
    rank(cell).is_some() && rank(cell) <= rank("externalid")
}

/// Whether the cell is a known header like `email` or `login`, which holds the IDs only if no other column does.
pub(super) fn is_weak(cell: &str) -> bool {
    rank(cell) > rank("ids")
}

/// Whether the cell is a header like `distinct_id` or `account_ref`.
pub(super) fn has_id_suffix(cell: &str) -> bool {
    let plain = plain(cell);
    let ends_with = |ends: &[&str]| ends.iter().any(|end| plain.ends_with(end));
    ends_with(&["id", "ref", "key"]) && !ends_with(&["paid", "valid"])
}

/// Whether the cell is a header like `user_id`, as opposed to one like `member` that could also be a value.
pub(super) fn is_unmistakable(cell: &str) -> bool {
    let plain = plain(cell);
    plain.len() > "ids".len() && ["id", "ids", "nr", "nummer", "number"].iter().any(|end| plain.ends_with(end)) && rank(cell).is_some()
}
