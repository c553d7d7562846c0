using System.Text.Json.Nodes;
using Microsoft.OpenApi;

namespace OpSync.Gateway.Hosting;

/// <summary>Builds the schemas of responses that endpoints write themselves, which the library cannot infer.</summary>
internal static class OpenApiSchemas
{
    /// <summary>Adds a named schema to a document, and returns a reference to it.</summary>
    /// <param name="name">Generated clients use it as a class name.</param>
    public static OpenApiSchemaReference Define(this OpenApiDocument document, string name, OpenApiSchema schema)
    {
        document.AddComponent<IOpenApiSchema>(name, schema);
        return new OpenApiSchemaReference(name, document);
    }

    /// <param name="optional">The members that may be absent.</param>
    public static OpenApiSchema ObjectOf(
        string description, Dictionary<string, IOpenApiSchema> members, params string[] optional) => new()
        {
            Type = JsonSchemaType.Object,
            Description = description,
            Properties = members,
            Required = members.Keys.Except(optional).ToHashSet(),
        };

    public static OpenApiSchema Integer(string? description = null) =>
        new() { Type = JsonSchemaType.Integer, Format = "int64", Description = description };

    public static OpenApiSchema Hash(string? description = null) => Text("^0x[0-9a-f]{64}$", description);

    public static OpenApiSchema Bytes(string? description = null) => Text("^0x[0-9a-f]*$", description);

    /// <summary>A number in hexadecimal, as in Ethereum's JSON-RPC.</summary>
    public static OpenApiSchema Quantity(string? description = null) => Text("^0x(0|[1-9a-f][0-9a-f]*)$", description);

    public static OpenApiSchema OrNull(this OpenApiSchema schema)
    {
        schema.Type |= JsonSchemaType.Null;
        return schema;
    }

    public static OpenApiMediaType Binary(string description) =>
        new() { Schema = new OpenApiSchema { Type = JsonSchemaType.String, Format = "binary", Description = description } };

    public static OpenApiMediaType WithExamples(this IOpenApiSchema schema, params (string Name, JsonNode Value)[] examples) =>
        new()
        {
            Schema = schema,
            Examples = examples.ToDictionary(
                static e => e.Name, static IOpenApiExample (e) => new OpenApiExample { Value = e.Value }),
        };

    private static OpenApiSchema Text(string pattern, string? description) =>
        new() { Type = JsonSchemaType.String, Pattern = pattern, Description = description };
}
