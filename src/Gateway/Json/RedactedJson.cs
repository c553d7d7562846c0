using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using OpSync.Codec.Primitives;

namespace OpSync.Gateway.Json;

/// <summary>
/// The JSON of <see cref="GatewayJson"/> for responses and events, with secrets masked in human-readable fields.
/// </summary>
/// <remarks>Other fields are left alone, because a name or hash must stay usable even if it resembles a secret.</remarks>
internal static class RedactedJson
{
    private static readonly string[] TextFields =
    [
        "Advice", "ClockProblem", "Detail", "Dispute", "Note", "Owner", "PostedBy", "Problem", "Problems", "ProofProblem",
        "Refusal", "StallText", "Text", "Unknown", "WaitsFor",
    ];

    public static IJsonTypeInfoResolver Resolver { get; } = GatewayJson.Default.WithAddedModifier(static type =>
    {
        foreach (JsonPropertyInfo property in type.Properties)
        {
            if (property.Get is not { } get || !TextFields.Contains(property.Name, StringComparer.OrdinalIgnoreCase)) continue;
            property.Get = owner => get(owner) switch
            {
                string text => Redactor.Redact(text),
                string[] texts => Array.ConvertAll(texts, Redactor.Redact),
                var other => other,
            };
        }
    });

    private static JsonSerializerOptions Options { get; } = new(GatewayJson.Default.Options) { TypeInfoResolver = Resolver };

    public static JsonTypeInfo<T> TypeInfo<T>() => (JsonTypeInfo<T>)Options.GetTypeInfo(typeof(T));

    public static byte[] Serialize<T>(T value) => JsonSerializer.SerializeToUtf8Bytes(value, TypeInfo<T>());
}
