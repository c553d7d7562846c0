using System.Text.Json.Nodes;
using Microsoft.OpenApi;
using OpSync.Gateway.Json;

namespace OpSync.Gateway.Problems;

/// <summary>Adds the error codes to the OpenAPI document.</summary>
internal static class ProblemOpenApi
{
    /// <remarks>With a plain <c>enum</c>, a generated client would fail to parse the new codes of a later release.</remarks>
    public static void Describe(OpenApiDocument document)
    {
        OpenApiSchema code = (OpenApiSchema)document.Components!.Schemas![nameof(ProblemJson)].Properties!["code"];
        code.Description = $"Stable, machine-readable error code. Later releases may add codes.\n\n{ProblemKinds.ToMarkdown()}";
        IEnumerable<string> codes = ProblemKinds.All.Select(static k => k.Code).Distinct().Order(StringComparer.Ordinal);
        JsonArray values = new(codes.Select(static c => (JsonNode?)JsonValue.Create(c)).ToArray());
        code.Extensions = new Dictionary<string, IOpenApiExtension> { ["x-extensible-enum"] = new JsonNodeExtension(values) };
    }
}
