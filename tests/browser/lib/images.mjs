// Serves HTTPS images to a page without a network.

export const LOGO = "https://images.example/logo.svg";
export const CHART = "https://images.example/chart.svg";

const svg = (width, height, content) =>
  `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">${content}</svg>`;
const FILES = {
  [LOGO]: svg(120, 40, '<text y="32" font-size="36" font-weight="bold" fill="#e8590c">ACME</text>'),
  [CHART]: svg(1600, 900, '<path d="M0 900V700L500 400L900 550L1600 100V900" fill="#74c0fc"/>'),
};

/** Responds once `ready` resolves. Any other file on that host is broken. Returns the headers of the requests. */
export async function serveImages(page, ready) {
  const requests = [];
  await page.route("*://images.example/**", async (route) => {
    requests.push(route.request().headers());
    await ready;
    await route.fulfill({ contentType: "image/svg+xml", body: FILES[route.request().url()] ?? "broken" });
  });
  return requests;
}

/** Waits for the images in `scope`, and returns whether each one loaded. */
export const loadedImages = (scope) =>
  scope.locator("img").evaluateAll((images) =>
    Promise.all(
      images.map((image) =>
        image.decode().then(
          () => true,
          () => false,
        ),
      ),
    ),
  );
