// A real OpenID Connect provider on loopback: node identity_provider.mjs PORT CONSOLE_URL
// Its own pages accept any name and password. Each person is in 299 other groups and in team-NAME.
// People with the names in `faults` get an ID token with that fault.
import { generateKeyPairSync, randomUUID, sign } from "node:crypto";
import Provider from "oidc-provider";

const [port, consoleUrl] = process.argv.slice(2);
const [key, otherKey] = [0, 1].map(() => generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey);
const groups = Array.from({ length: 299 }, () => randomUUID());
const faults = {
  "wrong-issuer": { iss: "https://other.invalid" },
  "wrong-audience": { aud: "kafka" },
  "wrong-signature": {},
  "wrong-time": { exp: Math.floor(Date.now() / 1000) - 3600 },
};

const provider = new Provider(`http://localhost:${port}`, {
  jwks: { keys: [key.export({ format: "jwk" })] },
  cookies: { keys: [randomUUID()] },
  clients: [
    { client_id: "console", client_secret: "a secret: 100%+", redirect_uris: [`${consoleUrl}/console/callback/company`] },
    {
      client_id: "fed",
      application_type: "native",
      token_endpoint_auth_method: "none",
      redirect_uris: ["http://127.0.0.1/callback/company"],
      grant_types: ["authorization_code", "urn:ietf:params:oauth:grant-type:device_code"],
    },
  ],
  pkce: { required: () => true },
  features: { deviceFlow: { enabled: true } },
  claims: { email: ["email", "email_verified"], groups: ["groups"] },
  conformIdTokenClaims: false,
  findAccount: (_, name) => ({
    accountId: name,
    claims: (use) => ({
      sub: name,
      email: `${name}@example.com`,
      email_verified: true,

      // As at Okta, the groups of some are only at the userinfo_endpoint.
      groups: name === "bob" && use === "id_token" ? undefined : [...groups, `team-${name}`],
    }),
  }),
});

provider.use(async (context, next) => {
  await next();
  if (typeof context.body === "string") {
    // The pages would load a font from the internet.
    context.body = context.body.replace(/@import url\(.*?\);/g, "");
  } else if (context.body?.id_token) {
    const [header, payload] = context.body.id_token.split(".");
    const claims = JSON.parse(Buffer.from(payload, "base64url"));
    if (claims.sub in faults) {
      const text = `${header}.${Buffer.from(JSON.stringify({ ...claims, ...faults[claims.sub] })).toString("base64url")}`;
      const signature = sign("sha256", Buffer.from(text), claims.sub === "wrong-signature" ? otherKey : key);
      context.body.id_token = `${text}.${signature.toString("base64url")}`;
    }
  }
});
provider.listen(Number(port), "127.0.0.1", () => console.log("listening"));
