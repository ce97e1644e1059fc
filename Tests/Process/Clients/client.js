// Sends requests on several connections, then prints the first event of a watch.
// Arguments: URL, CA, certificate, key, token, path.
const fs = require("fs");
const http2 = require("http2");
const https = require("https");

const [url, caFile, certFile, keyFile, token, path] = process.argv.slice(2);
const [ca, cert, key] = [caFile, certFile, keyFile].map((file) => fs.readFileSync(file));
const agent = new https.Agent({ ca, cert, key, keepAlive: false });
const get = (target) =>
  new Promise((resolve, reject) => https.get(url + target, { agent }, resolve).on("error", reject));
const next = (emitter, name) =>
  new Promise((resolve, reject) => emitter.once(name, resolve).once("error", reject));

async function main() {
  for (let count = 0; count < 3; count++) {
    const response = await get(path);
    console.log("http/1.1", response.statusCode, response.socket.isSessionReused());
    await next(response.resume(), "end");
  }
  for (let count = 0; count < 3; count++) {
    const session = http2.connect(url, { ca });
    const stream = session.request({ ":path": path, authorization: "Bearer " + token });
    console.log("h2", (await next(stream, "response"))[":status"]);
    await next(stream.resume(), "end");
    session.close();
  }
  const watch = await get(path + "?watch=1");
  let text = "";
  for await (const chunk of watch) {
    if ((text += chunk).includes("\n")) break;
  }
  console.log(JSON.parse(text.split("\n")[0]).type);
}

main();
