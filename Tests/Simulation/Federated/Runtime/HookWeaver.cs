using Mono.Cecil;
using Mono.Cecil.Cil;
using Protocol.Transport;
using MethodInfo = System.Reflection.MethodInfo;

namespace Tests.Simulation.Federated.Runtime;

/// <summary>Writes a copy of an assembly in which each hooked method begins with `if (IsOn) return Addresses[n](arguments);`.</summary>
internal static class HookWeaver
{
    /// <summary>The class that the core library gets. The next three are its members.</summary>
    public const string Table = "SimulatorHooks";
    public const string Addresses = "Addresses";
    public const string Switch = "Switch";
    private const string IsOn = "IsOn";

    /// <summary>The types that get a fixed hash code, so their assemblies are woven also without a hook.</summary>
    public static List<Type> Connections { get; } =
        [typeof(FrameClient), Type.GetType("Federation.Gateway.Upstream.UpstreamLink, Federation.Gateway", throwOnError: true)!];

    /// <param name="folders">Where the assemblies are that it references.</param>
    public static void Weave(string from, string to, IEnumerable<string> folders)
    {
        using var resolver = new DefaultAssemblyResolver();
        folders.ToList().ForEach(resolver.AddSearchDirectory);
        using var module = ModuleDefinition.ReadModule(from, new() { AssemblyResolver = resolver });
        var name = module.Assembly.Name.Name;
        var table = name == HookAttribute.CoreLibrary ? AddTable(module) : ReferToTable(module);
        foreach (var (number, (target, hook)) in HookAttribute.All.Index().Where(one => one.Item.Target.Assembly == name))
        {
            var named = module.GetType(target.Type)?.Methods.Where(method => method.Name == target.Method).ToList() ?? [];
            var method = named.SingleOrDefault(method => method.HasBody && Fits(method, hook)) ?? throw new MissingMethodException(
                $"The hook {hook.Name} fits no {target.Type}.{target.Method}. There are: {string.Join("; ", named)}");
            Prepend(method, CallOf(method, table, number, target));
        }

        if (name == HookAttribute.CoreLibrary)
        {
            FixHashSeeds(module);
        }

        Connections.ForEach(type => FixIdentityHash(module.GetType(type.FullName)));

        // Precompiled code would not have the hooks.
        (module.Attributes, module.Architecture) = (ModuleAttributes.ILOnly, TargetArchitecture.I386);
        module.Write(to);
    }

    private static bool Fits(MethodDefinition method, MethodInfo hook)
    {
        var own = hook.GetParameters().Skip(method.HasThis ? 1 : 0).Select(static parameter => parameter.ParameterType).ToList();
        return hook.GetParameters().Length == method.Parameters.Count + (method.HasThis ? 1 : 0)
            && (Stands(hook.ReturnType, method.ReturnType) || HookAttribute.All.Any(one => one.Hook == hook && one.Target.OnlyObserves))
            && own.Zip(method.Parameters).All(static pair => Stands(pair.First, pair.Second.ParameterType));

        static bool Stands(Type own, TypeReference other) => own.Name == other.Name || (own == typeof(object) && !other.IsValueType);
    }

    private static List<Instruction> CallOf(MethodDefinition method, TypeReference table, int number, HookAttribute target)
    {
        var types = method.Module.TypeSystem;
        var site = new CallSite(target.OnlyObserves ? types.Void : method.ReturnType);
        List<Instruction> code = target.IsGuard ? [] :
        [
            Instruction.Create(OpCodes.Ldsfld, new FieldReference(IsOn, types.Boolean, table)),
            Instruction.Create(OpCodes.Brfalse, method.Body.Instructions[0]),
        ];
        Instruction[] LoadAddress() =>
        [
            Instruction.Create(OpCodes.Ldsfld, new FieldReference(Addresses, new ArrayType(types.IntPtr), table)),
            Instruction.Create(OpCodes.Ldc_I4, number),
            Instruction.Create(OpCodes.Ldelem_I),
        ];

        code.AddRange(target.Bug is null ? [] :
        [
            .. LoadAddress(),
            Instruction.Create(OpCodes.Brfalse, method.Body.Instructions[0]),

            // See HookSwitch.IdleBugs.
            Instruction.Create(OpCodes.Ldsfld, new FieldReference(Addresses, new ArrayType(types.IntPtr), table)),
            Instruction.Create(OpCodes.Ldc_I4, HookAttribute.All.Count + number),
            .. LoadAddress(),
            Instruction.Create(OpCodes.Stelem_I),
        ]);
        foreach (var parameter in method.HasThis ? method.Parameters.Prepend(method.Body.ThisParameter) : method.Parameters)
        {
            site.Parameters.Add(new(parameter.ParameterType));
            code.Add(Instruction.Create(OpCodes.Ldarg, parameter));
        }

        return
        [
            .. code,
            .. LoadAddress(),
            Instruction.Create(OpCodes.Calli, site),
            Instruction.Create(target.OnlyObserves ? OpCodes.Nop : OpCodes.Ret),
        ];
    }

    private static TypeDefinition AddTable(ModuleDefinition module)
    {
        const FieldAttributes shared = FieldAttributes.Public | FieldAttributes.Static;
        var types = module.TypeSystem;
        var isOn = new FieldDefinition(IsOn, shared, types.Boolean);
        isOn.CustomAttributes.Add(new(module.GetType("System.ThreadStaticAttribute").Methods.Single()));
        var set = new MethodDefinition(Switch, MethodAttributes.Public | MethodAttributes.Static, types.Void);
        set.Parameters.Add(new(types.Boolean));
        Prepend(set, [Instruction.Create(OpCodes.Ldarg_0), Instruction.Create(OpCodes.Stsfld, isOn), Instruction.Create(OpCodes.Ret)]);
        var table = new TypeDefinition("", Table, TypeAttributes.Public, types.Object)
        {
            Fields = { isOn, new(Addresses, shared, new ArrayType(types.IntPtr)) },
            Methods = { set },
        };
        module.Types.Add(table);
        return table;
    }

    private static TypeReference ReferToTable(ModuleDefinition module)
    {
        var core = AssemblyNameReference.Parse(typeof(object).Assembly.FullName);
        module.AssemblyReferences.Add(core);
        return new("", Table, module, core);
    }

    /// <summary>The order of many collections depends on these seeds, which the runtime draws before any hook is on.</summary>
    private static void FixHashSeeds(ModuleDefinition module)
    {
        Return("System.Marvin", "GenerateSeed", Instruction.Create(OpCodes.Ldc_I8, 1L));
        Return("System.HashCode", "GenerateGlobalSeed", Instruction.Create(OpCodes.Ldc_I4_1));

        void Return(string type, string name, Instruction value) =>
            Prepend(module.GetType(type).Methods.Single(method => method.Name == name), [value, Instruction.Create(OpCodes.Ret)]);
    }

    /// <summary>Gateways close their connections in the order of these hash codes, which the runtime draws for each real thread.</summary>
    private static void FixIdentityHash(TypeDefinition? type)
    {
        if (type is not null)
        {
            const MethodAttributes overriding = MethodAttributes.Public | MethodAttributes.Virtual | MethodAttributes.HideBySig;
            var method = new MethodDefinition(nameof(GetHashCode), overriding, type.Module.TypeSystem.Int32);
            Prepend(method, [Instruction.Create(OpCodes.Ldc_I4_0), Instruction.Create(OpCodes.Ret)]);
            type.Methods.Add(method);
        }
    }

    private static void Prepend(MethodDefinition method, List<Instruction> code)
    {
        foreach (var (at, instruction) in code.Index())
        {
            method.Body.Instructions.Insert(at, instruction);
        }
    }
}
