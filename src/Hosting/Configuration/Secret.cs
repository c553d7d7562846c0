using System.Text.RegularExpressions;
using OpSync.Codec.Primitives;
using OpSync.Storage.Postgres.ConnectionStrings;

namespace OpSync.Hosting.Configuration;

/// <summary>A secret string that is not printed when it is formatted or serialized.</summary>
internal sealed partial class Secret(string value)
{
    public const string Mask = Redactor.Mask;

    /// <summary>Masking a word would garble the messages that contain it, and thereby reveal it.</summary>
    private const int WordLengthMax = 12;

    public string Reveal() => value;

    public override string ToString() => Mask;

    /// <summary>
    /// Returns the secrets in a setting's value. Those in a well-formed URL are found by <see cref="Redactor.RegisterUrlsIn"/>.
    /// </summary>
    public static IEnumerable<Secret> In(Secrecy secrecy, string text) => (secrecy switch
    {
        Secrecy.Value => [text],
        Secrecy.Url when !Uri.TryCreate(text, UriKind.Absolute, out Uri? url) || url.Host.Length == 0 => [text],
        Secrecy.ConnectionString => PostgresConnectionString.SecretsOf(text),
        _ => [],
    }).Where(static part => part.Length > 0).Distinct().Select(static part => new Secret(part));

    /// <summary>Masks secrets in all later output, except for plain words, such as the password "postgres".</summary>
    public static void Register(IEnumerable<Secret> secrets) => Redactor.Register(
        secrets.Select(static s => s.Reveal()).Where(static s => s.Length > WordLengthMax || !s.All(char.IsAsciiLetterLower)));

    /// <summary>Returns a setting's value for display, without its secrets.</summary>
    public static string Redact(Secrecy secrecy, string text) => secrecy switch
    {
        Secrecy.None or Secrecy.File => Redactor.Redact(text),
        Secrecy.Url when Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url.Host.Length > 0 =>
            $"{url.Scheme}://{(url.UserInfo.Length > 0 ? $"{Mask}@" : "")}{url.Authority}"
            + (url.PathAndQuery is "/" or "" ? "" : $"/{Mask}"),
        _ => Mask,
    };

    /// <summary>True if a value looks like a key, a token, a header line or PEM data rather than a file path.</summary>
    public static bool LooksPasted(string text) => Pasted().IsMatch(text) || Key().IsMatch(text);

    /// <summary>Masks the keys in a value or setting name in all later output, since a key may be put in any setting.</summary>
    public static void RegisterKeysIn(string text) => Redactor.Register(Key().Matches(text).Select(static m => m.Value));

    /// <summary>Returns a value or setting name without the keys that are recognizable by their format.</summary>
    public static string MaskKeys(string text) => Key().Replace(text, Mask);

    /// <summary>Matches an API token or a JWT, and a whole value that is a key in hex or padded Base64.</summary>
    [GeneratedRegex(@"opsync_[\w-]{32,}|eyJ[\w-]+\.[\w-]+\.[\w-]+|^(0x)?[0-9a-fA-F]{64}$|^[A-Za-z0-9+/]{22,}==?$")]
    private static partial Regex Key();

    [GeneratedRegex(@"^\s*opsync_[\w-]{16,}\s*$|^\s*(?=.*[0-9])[A-Za-z0-9_+=-]{16,}\s*$|^[\w-]{2,}:|^Bearer |-----BEGIN|\n")]
    private static partial Regex Pasted();
}
