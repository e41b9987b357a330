<script setup>
import { ref } from "vue";
import { changeUser, titleOf } from "../../session.js";

const user = ref("");
</script>

<template>
  <h1>{{ titleOf($route.path) }}</h1>
  <RouterLink to="/">Home</RouterLink> <RouterLink to="/reports">Reports</RouterLink>
  <input v-model="user" aria-label="User ID" />
  <button @click="changeUser(user).then($router.push)">Sign in</button>
  <button @click="changeUser('').then($router.push)">Sign out</button>
  <button data-engage-request="feedback">Feedback</button>
</template>
