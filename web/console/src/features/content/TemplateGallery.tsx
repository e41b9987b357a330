// STUB
/** Links to /new?template=ID, under h2 group headings. */
export function TemplateGallery() {
  return null;
}
